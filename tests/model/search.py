"""Breadth-first search over all states of a protocol: the first one that is wrong, by a shortest way."""

from typing import NamedTuple


class Result(NamedTuple):
    wrong: str      # empty: nothing
    way: list       # what happened, step by step
    states: int
    moved: bool     # whether any bucket ever did


def way_to(world, came_from):
    """The steps from the start to there."""
    way = []
    while came_from[world] is not None:
        world, step = came_from[world]
        way.append(step)
    return way[::-1]


def find_circle(promised):
    """A state from which promised steps can lead back to it, so that nothing would ever be settled; None: there is none."""
    done, open_ = set(), set()
    for start in promised:
        if start in done:
            continue
        stack = [(start, iter(promised[start]))]
        open_.add(start)
        while stack:
            state, rest = stack[-1]
            following = next(rest, None)
            if following is None:
                stack.pop()
                open_.discard(state)
                done.add(state)
            elif following in open_:
                return following
            elif following not in done:
                open_.add(following)
                stack.append((following, iter(promised[following])))
    return None


def search(protocol):
    start = protocol.start()
    came_from = {start: None}
    promised = {}
    moved = False
    frontier = [start]
    while frontier:
        following = []
        for world in frontier:
            moved = moved or protocol.has_moved(world)
            wrong = protocol.violation(world)
            certain = []
            for step, after, is_promised in protocol.steps(world) if not wrong else ():
                if after not in came_from:
                    came_from[after] = (world, step)
                    following.append(after)
                if is_promised:
                    certain.append(after)
            if not certain:
                wrong = wrong or protocol.unsettled(world)
            if wrong:
                return Result(wrong, way_to(world, came_from), len(came_from), moved)
            promised[world] = certain
        frontier = following
    circle = find_circle(promised)
    if circle is not None:
        return Result("promised steps go round in a circle", way_to(circle, came_from), len(came_from), moved)
    return Result("", [], len(came_from), moved)
