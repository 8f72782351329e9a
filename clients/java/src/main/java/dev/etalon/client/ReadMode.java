package dev.etalon.client;

/** Which replica serves a read. Only {@link #LEADER} is linearizable. */
public enum ReadMode {
  LEADER,
  /** The nearest replica by zone, which may be the leader. */
  NEAREST,
  /** The nearest follower, or the leader if no follower is healthy. */
  NEAREST_FOLLOWER,
  /** All replicas in turn. */
  BALANCED,
  /** All followers in turn, or the leader if none is healthy. */
  BALANCED_FOLLOWER
}
