using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Times commands from arrival to result, and continues a client's trace through the commit to the deliveries of its effects. While nobody listens,
/// it times only a sample for the status. Used on the loop.
/// </summary>
internal sealed class WriteTelemetry(string node, Histogram<double>? commitDuration, IEffectCarrier carrier, IEventLoop loop, IReplicaClock clock) : IEffectCarrier
{
    private const int MaxTracesKept = 16 * 1024;
    private const string PlaceTag = "actorphysics.command";

    private readonly Dictionary<RequestToken, OpenWrite> _open = [];

    // Trace contexts are not replicated. A later leader's deliveries are found by PlaceTag.
    private readonly Dictionary<CommandPlace, ActivityContext> _traces = [];
    private readonly Queue<CommandPlace> _oldestFirst = new();

    private long NowMs => loop.Now.Microseconds / 1000;

    /// <summary>A replica has taken the command; <see cref="Applied"/> or <see cref="Refused"/> follows.</summary>
    public void Begin(RequestToken token, in ClientRequest request, GroupTraffic? traffic)
    {
        GroupTraffic? sampled = traffic?.TrySample(NowMs) == true ? traffic : null;
        bool isTraced = !request.TraceParent.IsEmpty && Telemetry.Source.HasListeners();
        if ((isTraced || sampled is not null || commitDuration is { Enabled: true }) && !_open.ContainsKey(token))
        {
            _open.Add(token, new OpenWrite(clock.Now, isTraced ? StartCommitSpan(request) : null, sampled));
        }
    }

    public void Applied(RequestToken token, in CommandPlace place)
    {
        if (_open.Count == 0 || !_open.Remove(token, out OpenWrite write))
        {
            return;
        }

        TimeSpan took = clock.Now.Since(write.Since);
        commitDuration?.Record(took.TotalSeconds);
        write.Sampled?.Record(took, NowMs);
        if (write.Span is { } span)
        {
            Remember(place, span.Context);
            Telemetry.StopDetached(span.SetTag(PlaceTag, place.ToString()), error: null);
        }
    }

    /// <summary>Counts a command that did not pass the router.</summary>
    public void Record(TimeSpan took, GroupTraffic traffic)
    {
        commitDuration?.Record(took.TotalSeconds);
        if (traffic.TrySample(NowMs))
        {
            traffic.Record(took, NowMs);
        }
    }

    public void Refused<TReason>(RequestToken token, TReason refusal)
        where TReason : struct, Enum
    {
        if (_open.Remove(token, out OpenWrite write) && write.Span is { } span)
        {
            Telemetry.StopDetached(span, refusal.ToString());
        }
    }

    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        var place = new CommandPlace(delivery.Effect.Id.Origin, delivery.Effect.Id.Command);

        // The loop's thread may have inherited the span in which the node was started.
        Activity.Current = null;
        ActivityContext cause = delivery.Trace == default ? _traces.GetValueOrDefault(place) : delivery.Trace;
        if (Telemetry.Source.StartActivity("actorphysics.effect", ActivityKind.Producer, cause) is not { } span)
        {
            carrier.Carry(delivery, ended);
            return;
        }

        span.SetTag(Telemetry.NodeTag, node)
            .SetTag(PlaceTag, place.ToString())
            .SetTag("actorphysics.destination", delivery.Effect.Destination)
            .SetTag("actorphysics.attempt", (long)delivery.Attempt);

        // The deliverer's task inherits the span as its current one, and HttpClient passes that on as a traceparent header.
        carrier.Carry(delivery, result =>
        {
            Telemetry.StopDetached(span, result.Outcome == DeliveryOutcome.Delivered ? null : result.ReasonForLog);
            ended(result);
        });
        Activity.Current = null;
    }

    private Activity? StartCommitSpan(in ClientRequest request) =>
        ActivityContext.TryParse(Encoding.ASCII.GetString(request.TraceParent), traceState: null, isRemote: true, out ActivityContext parent)
            ? Telemetry.StartDetached("actorphysics.commit", ActivityKind.Server, parent)?.SetTag(Telemetry.NodeTag, node)
            : null;

    private void Remember(in CommandPlace place, ActivityContext trace)
    {
        if (_traces.TryAdd(place, trace))
        {
            _oldestFirst.Enqueue(place);
        }

        if (_oldestFirst.Count > MaxTracesKept)
        {
            _traces.Remove(_oldestFirst.Dequeue());
        }
    }

    private readonly record struct OpenWrite(MonotonicTime Since, Activity? Span, GroupTraffic? Sampled);
}
