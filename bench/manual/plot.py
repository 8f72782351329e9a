"""Draws a move's timeline as an SVG: the write rate above the longest write, on one time axis."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from results import Timeline

WIDTH, HEIGHT = 760, 380
LEFT, RIGHT = 64, 736
TOP, BOTTOM = 36, 330
TITLE = "Writes per second and the longest write, before and during a resharding"
# The picture has its own background, because a page's theme can differ from the color scheme that the browser reports.
STYLE = """
    .page { fill: #ffffff } .move { fill: #e3f0ff } .grid { stroke: #c4ccd4 } text { fill: #1f2328 }
    polyline { fill: none; stroke-width: 2; stroke-linejoin: round } .rate { stroke: #0969da } .latency { stroke: #bc4c00 }
    @media (prefers-color-scheme: dark) {
      .page { fill: #0d1117 } .move { fill: #14283f } .grid { stroke: #3d444d } text { fill: #e6edf3 }
      .rate { stroke: #6fb0f2 } .latency { stroke: #ec8f5a }
    }
"""


@dataclass(frozen=True)
class Axis:
    """Maps the values from `low` to `high` to the pixels from `start` to `end`."""

    low: float
    high: float
    start: float
    end: float

    def pixel(self, value: float) -> float:
        return round(self.start + (value - self.low) / (self.high - self.low) * (self.end - self.start), 1)


def tick_step(length: float, most: int) -> int:
    """Returns the smallest round step of which `most` cover the length."""
    steps = (digit * 10**exponent for exponent in range(10) for digit in (1, 2, 5))
    return int(next(step for step in steps if step * most >= length))


def text(x: float, y: float, anchor: str, content: str) -> str:
    return f'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}">{content}</text>'


@dataclass(frozen=True)
class Panel:
    label: str
    style: str
    top: int
    bottom: int
    most_steps: int

    def draw(self, time: Axis, seconds: Sequence[float], values: Sequence[float]) -> Iterator[str]:
        step = tick_step(max(values), self.most_steps)
        high = step * max(1, math.ceil(max(values) / step))
        axis = Axis(0, high, self.bottom, self.top)
        start = time.pixel(0)
        yield f'<rect class="move" x="{start:g}" y="{self.top}" width="{RIGHT - start:g}" height="{self.bottom - self.top}"/>'
        yield f'<text x="{LEFT}" y="{self.top - 12}" font-weight="bold">{self.label}</text>'
        for tick in range(0, high + 1, step):
            y = axis.pixel(tick)
            yield f'<path class="grid" d="M{LEFT} {y:g}H{RIGHT}"/>'
            yield text(LEFT - 8, y + 4, "end", f"{tick:,}")
        points = " ".join(f"{time.pixel(at):g},{axis.pixel(value):g}" for at, value in zip(seconds, values, strict=True))
        yield f'<polyline class="{self.style}" points="{points}"/>'


RATE = Panel("Writes per second", "rate", TOP, 196, most_steps=5)
LATENCY = Panel("Longest write, ms", "latency", 240, BOTTOM, most_steps=3)


def svg(timeline: Timeline) -> str:
    seconds = timeline.seconds
    time = Axis(math.floor(seconds[0]), max(timeline.move_seconds, seconds[-1]), LEFT, RIGHT)
    step = tick_step(time.high - time.low, 14)
    elements = [
        f'<title id="title">{TITLE}</title>',
        f"<style>{STYLE}  </style>",
        f'<rect class="page" width="{WIDTH}" height="{HEIGHT}" rx="6"/>',
        *RATE.draw(time, seconds, timeline.writes_per_second),
        *LATENCY.draw(time, seconds, timeline.longest_write_millis),
        text(RIGHT, TOP - 12, "end", f"shaded: the resharding, complete after {timeline.move_seconds:.1f} s"),
        *(
            text(time.pixel(tick), BOTTOM + 18, "middle", str(tick))
            for tick in range(step * math.ceil(time.low / step), math.floor(time.high) + 1, step)
        ),
        text((LEFT + RIGHT) / 2, BOTTOM + 38, "middle", "seconds since shardNum was raised"),
    ]
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" width="{WIDTH}" font-size="13"'
        """ font-family="system-ui, 'Segoe UI', 'DejaVu Sans', sans-serif" role="img" aria-labelledby="title">\n"""
        + "".join(f"  {element}\n" for element in elements)
        + "</svg>\n"
    )
