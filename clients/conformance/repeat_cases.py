"""The application repeats a write with the same request ID. It is never applied twice, and never reported as not applied."""

import asyncio
import functools
import re
import time
from collections.abc import Sequence
from typing import Any

from adapter import Adapter, CallFailed, Json, Program, fails
from checks import (
    Mismatch,
    TooSlow,
    brief,
    expect,
    for_each,
    polling,
    sleep_until,
    together,
    with_short_timeout,
)
from collection import Collection
from connection_cases import dead_address
from fixtures import Counter, Marks, bare_id, default_ttl, open_streams
from relay import Relay
from scenario import Scenario, Stage, behind_relays

LONG_TTL_MS = 300_000
# A client sends nothing in the last 5 s before the expiry. The rest allows for its backoff.
MARGIN_MS = 6_000


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


def _fields(text: str) -> Json:
    """Parses the text form of a request ID that has an expiry."""
    if not (match := re.fullmatch(r"([0-9a-f]{16})-(\d+)-(\d+)-([1-9]\d*)", text)):
        raise Mismatch(f"{text!r} is not the text form of a request ID with an expiry")
    return {"client": str(int(match[1], 16)), "sequence": match[2], "ttlMillis": int(match[3]), "expiresAtMillis": match[4]}


def _id_in(error: Json) -> str:
    if "request_id" not in error:
        raise Mismatch(f"the error has no request ID: {brief(error)}")
    return str(error["request_id"])


async def _lose_response(client: Adapter, relay: Relay, counter: Counter, **options: Any) -> Json:
    """Increments the counter through a relay that drops responses. Returns the OutcomeUnknown."""
    try:
        result = await counter.increment(client, **options)
    except CallFailed as failed:
        if not relay.request_with(counter.key):
            raise TooSlow(f"the increment was not sent: {failed}") from None
        expect(f"the type of {brief(failed.error)}", failed.error["type"], "OutcomeUnknown")
        return failed.error
    raise Mismatch(f"an increment returned {result}, although its response was dropped")


async def _expect_applied_once(client: Adapter, counter: Counter) -> None:
    if not (count := await counter.read(client)):
        raise TooSlow("the first call did not reach the shard")
    expect("a counter that was incremented with one request ID", count, 1)


async def _repeat(client: Adapter, counter: Counter, **options: Any) -> bool:
    """Returns true for the first result, and false for OutcomeUnknown. Anything else is a failure."""
    try:
        expect("the result of a repeated increment", await counter.increment(client, **options), 1)
    except CallFailed as failed:
        expect(f"the type of {brief(failed.error)}", failed.error["type"], "OutcomeUnknown")
        return False
    return True


async def new_request_ids(client: Adapter) -> None:
    before = _now_ms()
    texts = await together(client.new_request_id(LONG_TTL_MS) for _ in range(20))
    ids = [_fields(text) for text in texts]
    expect("the number of different IDs", len({(one["client"], one["sequence"]) for one in ids}), len(ids))
    expect("the TTL", ids[0]["ttlMillis"], LONG_TTL_MS)
    expect(f"{texts[0]} expires one TTL after its creation", before - 1 <= int(ids[0]["expiresAtMillis"]) - LONG_TTL_MS <= _now_ms() + 1, True)
    counter = Counter()
    forms: list[Json] = [{"request_id_text": texts[0]}, {"request_id_text": f" {texts[0]}\n"}, {"requestId": ids[0]}]
    expect("an increment with each form of one ID", [await counter.increment(client, **form) for form in forms], [1, 1, 1])


async def one_id_in_many_calls(client: Adapter) -> None:
    request_id, counters = bare_id(LONG_TTL_MS), [Counter("alice"), Counter("bob")]
    expect("concurrent increments", await together(one.increment(client, requestId=request_id) for one in counters * 8), [1] * 16)
    expect("the counters of two sharding keys", [await one.read(client) for one in counters], [1, 1])
    await fails(client.put("nowhere", "a", b"a", b"", requestId=bare_id()), "UnknownSpace")


async def repeat_near_expiry_is_not_sent(client: Adapter) -> None:
    counter = Counter()
    for left_ms in (-60_000, 4_000):
        request_id = bare_id(LONG_TTL_MS) | {"expiresAtMillis": str(_now_ms() + left_ms)}
        error = await fails(counter.increment(client, requestId=request_id), "OutcomeUnknown")
        expect("the ID in the error", _fields(_id_in(error)), request_id)
    expect("the counter", await counter.read(client), 0)


async def repeat_reaches_no_router(direct: Adapter) -> None:
    counter, request_id = Counter(), bare_id(LONG_TTL_MS)
    await counter.increment(direct, requestId=request_id)
    with dead_address() as address:
        async with direct.program.connect(address) as client:
            increment = functools.partial(counter.increment, client, timeout_ms=300)
            await fails(increment(requestId=request_id), "OutcomeUnknown")
            await fails(increment(request_id_text=await direct.new_request_id(LONG_TTL_MS)), "OutcomeUnknown")
            # Even the process that created an ID cannot know whether another one has used it.
            await fails(increment(request_id_text=await client.new_request_id(LONG_TTL_MS)), "OutcomeUnknown")


async def repeat_in_time(programs: Sequence[Program], collection: Collection) -> None:
    """Every client gets the first result with the IDs of every other."""
    async def lose(client: Adapter, timeout_ms: int) -> list[tuple[Counter, str]]:
        relay, bare, counters = relays[client], bare_id(LONG_TTL_MS), [Counter(), Counter(), Counter()]
        stored = await client.new_request_id(LONG_TTL_MS)
        await open_streams(client)
        relay.drop_responses = True
        forms: list[Json] = [{"requestId": bare}, {"request_id_text": stored}, {}]
        try:
            errors = await together(_lose_response(client, relay, counter, timeout_ms=timeout_ms, **form)
                                    for counter, form in zip(counters, forms, strict=True))
        finally:
            relay.cut()
        of_bare, of_stored, generated = map(_id_in, errors)
        await together(_expect_applied_once(client, counter) for counter in counters)
        if not await _repeat(client, counters[2], request_id_text=generated):
            expect(f"{generated} is too old for a repeat", _now_ms() > int(_fields(generated)["expiresAtMillis"]) - MARGIN_MS, True)
        expect("a repeat with the bare ID", await counters[0].increment(client, requestId=bare), 1)
        expect("the stored ID in the error", of_stored, stored)
        return [(counters[0], of_bare), (counters[1], stored)]

    async def repeat(client: Adapter) -> None:
        for counter, text in (write for writes in lost for write in writes):
            expect(f"a repeat with {text}", await counter.increment(client, request_id_text=text), 1)
            expect("the counter", await counter.read(client), 1)

    async def map_call(client: Adapter) -> None:
        marks, relay = await Marks(client, "lost").create(), relays[client]
        relay.drop_responses = True
        error = await fails(marks.increment(requestId=bare_id(LONG_TTL_MS), timeout_ms=2_000), "OutcomeUnknown")
        relay.cut()
        await marks.increment(request_id_text=_id_in(error))
        await marks.verify()

    async with behind_relays(programs, *collection.addresses()) as relays:
        lost = await for_each(relays, lambda client: with_short_timeout(functools.partial(lose, client)))
        await for_each(relays, repeat)
        await for_each(relays, map_call)


async def repeat_during_outage(programs: Sequence[Program], collection: Collection, *, bare: bool, defaults: bool = False) -> None:
    """The router returns after the TTL, while the repeat still has time. All clients repeat with an ID that came in an error."""
    async def attempt(timeout_ms: int | None) -> None:
        async def lose(client: Adapter) -> tuple[Counter, Json]:
            counter, relay = Counter(), relays[client]
            form: Json = {"requestId": bare_id()} if bare else {}
            relay.drop_responses, relay.reachable = True, False
            error = await _lose_response(client, relay, counter, timeout_ms=timeout_ms, **form)
            relay.cut()
            return counter, form or {"request_id_text": _id_in(error)}

        async def end_outage(relay: Relay) -> None:
            await sleep_until(back_at)
            relay.reachable = True

        async def repeat(client: Adapter) -> None:
            writes = [lost[client]] if bare else list(lost.values())
            await together([end_outage(relays[client]), *(_repeat(client, counter, **form) for counter, form in writes)])
            await open_streams(client)
            for counter, form in writes:
                await _repeat(client, counter, **form)
                await _expect_applied_once(client, counter)

        async with behind_relays(programs, *collection.addresses()) as relays:
            back_at = time.monotonic() + (default_ttl(timeout_ms) + 2 if timeout_ms else 45)
            lost = dict(zip(relays, await for_each(relays, lose), strict=True))
            await for_each(relays, repeat)

    await (attempt(None) if defaults else with_short_timeout(attempt))


async def repeat_is_never_sent(programs: Sequence[Program], collection: Collection) -> None:
    async def attempt(program: Program, timeout_ms: int) -> None:
        async with behind_relays([program], *collection.addresses()) as relays:
            ((client, relay),) = relays.items()
            counter, request_id = Counter(), bare_id(LONG_TTL_MS)
            relay.drop_responses, relay.reachable = True, False
            first = await _lose_response(client, relay, counter, requestId=request_id, timeout_ms=timeout_ms)
            relay.cut()
            await fails(client.get("records", "a", b"a", timeout_ms=500), "DeadlineExceeded")  # The client notices the outage.
            again = await fails(counter.increment(client, requestId=request_id, timeout_ms=300), "OutcomeUnknown")
            expect("the ID, with the expiry of its first use", _id_in(again), _id_in(first))
            await fails(counter.increment(client, request_id_text=_id_in(first), timeout_ms=300), "OutcomeUnknown")

    await for_each(programs, lambda program: with_short_timeout(functools.partial(attempt, program)))


async def expiry_far_ahead(programs: Sequence[Program], collection: Collection) -> None:
    """The ID comes from a process whose clock is a day ahead."""
    async def run(program: Program) -> None:
        async with program.connect(*collection.addresses()) as client:
            counter, request_id = Counter(), bare_id(LONG_TTL_MS) | {"expiresAtMillis": str(_now_ms() + 86_400_000)}
            error = await fails(counter.increment(client, requestId=request_id), "OutcomeUnknown")
            expect(f"{brief(error)} blames the clock", "clock" in error["message"].lower(), True)
            expect("the counter", await counter.read(client), 0)

    await for_each(programs, run)


async def settled_id_after_its_ttl(programs: Sequence[Program], collection: Collection) -> None:
    """A bare ID whose call succeeded starts a new write after its TTL."""
    async def run(program: Program) -> None:
        async with program.connect(*collection.addresses()) as client:
            counter, request_id = Counter(), bare_id()
            await counter.increment(client, requestId=request_id, timeout_ms=30_000)
            await asyncio.sleep(default_ttl(30_000))
            async for _ in polling("the ID starts a new write", 0.5):
                if await counter.increment(client, requestId=request_id) == 2:
                    return

    await for_each(programs, run)


_with_bare_id = functools.partial(repeat_during_outage, bare=True)
_with_id_from_error = functools.partial(repeat_during_outage, bare=False)
CASES = (new_request_ids, one_id_in_many_calls, repeat_near_expiry_is_not_sent, repeat_reaches_no_router)
SCENARIOS = (
    Scenario("repeat_in_time", repeat_in_time, old_servers=True),
    Scenario("repeat_is_never_sent", repeat_is_never_sent, old_servers=True),
    Scenario("repeat_with_bare_id", _with_bare_id, old_servers=True),
    Scenario("repeat_with_id_from_error", _with_id_from_error, old_servers=True),
    Scenario("repeat_with_bare_id_for_45_s", functools.partial(_with_bare_id, defaults=True), Stage.SLOW, old_servers=True),
    Scenario("repeat_with_id_from_error_for_45_s", functools.partial(_with_id_from_error, defaults=True), Stage.SLOW, old_servers=True),
    Scenario("settled_id_after_its_ttl", settled_id_after_its_ttl, Stage.SLOW, old_servers=True),
    Scenario("expiry_far_ahead", expiry_far_ahead, Stage.SLOW),
)
