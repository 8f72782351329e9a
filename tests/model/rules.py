"""What the protocol says, rule by rule, so that the checker can take one away and see what it is good for."""

from typing import NamedTuple


class Rules(NamedTuple):
    """The protocol has them all. Those marked + are there because the search found what happens without."""

    # What apply decides.
    newer_only: bool = True            # + RECEIVING is refused where `own` is e+1 or more already
    whole_sets: bool = True            # a step changes all rows of its set or none
    sent_is_final: bool = True         # ABORT behind SENT changes nothing
    freeze: bool = True                # no write is applied in SENDING
    chunks_in_order: bool = True       # the target applies the next number only
    hash_of_the_whole: bool = True     # PREPARED only if what was applied is what was sent
    marks_stay: bool = True            # `left` stands when the row is gone

    # What the leaders do.
    capture: bool = True               # keys that are written during the copy are sent again
    same_bytes_again: bool = True      # a chunk that was cut once never changes
    stream_ends_with_leader: bool = True  # a new leader of the source begins by ABORT: the capture is gone
    sent_after_prepared: bool = True
    gives_up_removed: bool = True      # + a copy to a target that was removed is aborted
    names_transfer: bool = True        # ACTIVATE counts for the transfer that it names

    # Messages tell what was applied, not what was proposed.
    prepared_on_apply: bool = True
    activate_on_apply: bool = True
    active_on_apply: bool = True

    # Who judges, and by what.
    lease_to_answer: bool = True       # questions are answered by a confirmed leader alone
    lease_to_judge: bool = True        # + the tables are for a confirmed leader alone
    own_entry_to_judge: bool = True    # + and only once it has applied an entry of its own term
    answers_repeat_question: bool = True  # + an answer counts for the question that it repeats, no other
    each_bucket: bool = True           # + a set whose target was removed: each bucket needs an owner, not the same one
