/** Tells a frozen router from one that waits for a shard. gRPC's keep-alive takes 20 s to notice it. */
import type { Router } from './router';

// It counts ticks instead of time, so that a pause of this process is not blamed on a router.
const TICK_MS = 100;
const QUIET_TICKS = 2;
const PROBE_TICKS = 3;

export class FreezeDetector {
  private timer: NodeJS.Timeout | undefined;
  /** The ticks since all routers were probed, and their responses until then. */
  private round: { ticks: number; responses: Map<Router, number> } | undefined;
  private readonly quiet = new WeakMap<Router, { responses: number; ticks: number }>();

  constructor(private readonly routers: () => readonly Router[]) {}

  /** It runs only while calls are in flight. */
  start(): void {
    if (this.routers().length > 1) this.timer ??= setInterval(() => { this.tick(); }, TICK_MS).unref();
  }

  private tick(): void {
    const routers = this.routers();
    const busy = routers.filter((router) => [...router.attempts].some((attempt) => attempt.prompt));
    let suspect = false;
    for (const router of routers) {
      const last = this.quiet.get(router);
      const ticks = busy.includes(router) && last?.responses === router.responses ? last.ticks + 1 : 0;
      this.quiet.set(router, { responses: router.responses, ticks });
      suspect ||= ticks >= QUIET_TICKS;
    }
    if (suspect) this.round ??= { ticks: 0, responses: new Map(routers.map((router) => [router, router.responses])) };
    if (this.round) {
      for (const router of routers) router.probe();
      if (this.round.ticks++ === PROBE_TICKS) this.judge(this.round.responses);
    } else if (busy.length === 0) {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }

  private judge(before: Map<Router, number>): void {
    this.round = undefined;
    const silent = [...before.keys()].filter((router) => router.responses === before.get(router));
    // If no router has responded, the cause may be the network or this machine.
    if (silent.length === before.size) return;
    for (const router of silent) {
      router.suspended = true;
      for (const attempt of router.attempts) attempt.leave();
    }
  }
}
