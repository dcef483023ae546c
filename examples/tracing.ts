/**
 * Makes OpenTelemetry spans of the calls and jobs of dle. A service would export them to its
 * collector. This program prints them.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import {
  type Context,
  context,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';
import {
  BasicTracerProvider,
  SimpleSpanProcessor,
  type SpanExporter,
} from '@opentelemetry/sdk-trace-base';
import { type CallTrace, connect, type JobTrace, json } from 'dle/client';

// A channel makes its span the active one through the storage of the context manager. The usual
// manager of OpenTelemetry keeps its storage private, so this one replaces it.
const storage = new AsyncLocalStorage<Context>();
context.setGlobalContextManager({
  active: () => storage.getStore() ?? ROOT_CONTEXT,
  with: (active, work, self, ...given) => storage.run(active, () => work.apply(self, given)),
  bind: <Target>(active: Context, target: Target) =>
    typeof target === 'function'
      ? storage.run(active, () => AsyncLocalStorage.bind(target as Target & (() => unknown)))
      : target,
  enable() {
    return this;
  },
  disable() {
    return this;
  },
});

const printer: SpanExporter = {
  export(spans, done) {
    for (const span of spans) {
      const place = `span ${span.spanContext().spanId} in ${span.parentSpanContext?.spanId ?? 'none'}`;
      console.log(`${span.name}: ${place}, ${span.status.message ?? 'ok'}`);
    }
    done({ code: 0 });
  },
  async shutdown() {},
};
const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(printer)] });
const tracer = provider.getTracer('dle');

function makeSpans<Message extends CallTrace | JobTrace>(
  name: string,
  start: (message: Message) => Span | undefined,
): void {
  const channel = tracingChannel<Message, Context>(name);
  const spans = new WeakMap<Message, Span>();
  channel.start.bindStore(storage, (message) => {
    const span = start(message);
    if (span === undefined) return context.active();
    spans.set(message, span);
    return trace.setSpan(context.active(), span);
  });
  channel.asyncEnd.subscribe((message) => {
    const span = spans.get(message as Message);
    const { error } = message as Message;
    if (Error.isError(error)) span?.recordException(error);
    if (error !== undefined)
      span?.setStatus({ code: SpanStatusCode.ERROR, message: String(error) });
    span?.end();
  });
}

// Calls outside of any span are left out, such as those with which a worker fetches its jobs.
makeSpans<CallTrace>('dle:call', ({ operation }) => {
  const attributes = { 'db.system.name': 'dle', 'db.operation.name': operation };
  return (
    trace.getActiveSpan() && tracer.startSpan(operation, { kind: SpanKind.CLIENT, attributes })
  );
});
makeSpans<JobTrace>('dle:job', ({ queue, id }) => {
  const attributes = { 'messaging.destination.name': queue, 'messaging.message.id': id };
  return tracer.startSpan(`process ${queue}`, { kind: SpanKind.CONSUMER, root: true, attributes });
});

const client = await connect(
  process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003',
);
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => client.close({ timeoutMs: 10_000 }));

const greetings = client.queue('greetings', json<string>());
await greetings.work(
  async (name) => {
    if (name === '') throw new Error('the name is empty');
    await client.increment(`greeted/${name}`);
  },
  { tries: 1, onError() {} },
);

await tracer.startActiveSpan('sign up', async (span) => {
  await greetings.add('ada');
  await greetings.add('');
  span.end();
});
