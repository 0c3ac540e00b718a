// Repeats the subscription tests with the thread pool, which other systems than Linux rely on.
import poller from "../lib/poller.js";

poller.createPoller = () => undefined;
await import("./changes.test.mjs");
