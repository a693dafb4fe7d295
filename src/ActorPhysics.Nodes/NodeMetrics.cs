using System.Diagnostics.Metrics;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes;

/// <summary>What a node measures, through <c>System.Diagnostics.Metrics</c> under the meter <c>ActorPhysics</c>.</summary>
internal sealed class NodeMetrics : IDisposable
{
    /// <summary>The name of the meter to listen to.</summary>
    public const string MeterName = Telemetry.Name;

    // OpenTelemetry allocates all series of a metric in advance.
    private const int MaxGroups = 5000;
    private const int MaxSeriesPerGroup = 6;

    internal static readonly InstrumentAdvice<double> Seconds = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private readonly Meter _meter;
    private readonly Counter<long> _entries;
    private readonly Counter<long> _commands;
    private readonly Counter<long> _refused;
    private readonly Counter<long> _refusedConnections;
    private readonly Counter<long> _dropped;
    private readonly Counter<long> _roles;
    private readonly Counter<long> _elections;
    private readonly bool _perGroup;

    internal NodeMetrics(NodeCore node)
    {
        _perGroup = node.Options.Metrics.PerGroup;
        _meter = new Meter(MeterName, version: null, [new(Telemetry.NodeTag, node.Options.OwnNode.Name)]);
        _entries = _meter.CreateCounter<long>("actorphysics.entries.applied", "{entry}", "Trunk entries applied to state machines.");
        _commands = _meter.CreateCounter<long>("actorphysics.commands.applied", "{command}", "Client commands applied to state machines.");
        _refused = _meter.CreateCounter<long>("actorphysics.requests.refused", "{request}", "Requests that ended without a result, by reason.");
        _refusedConnections = _meter.CreateCounter<long>("actorphysics.connections.refused", "{connection}", "Connections that the node's TCP port did not admit, by reason.");
        _dropped = _meter.CreateCounter<long>("actorphysics.messages.dropped", "{message}", "Messages between replicas that could not be sent or taken in.");
        _roles = _meter.CreateCounter<long>("actorphysics.roles.entered", "{change}", "Roles entered by replicas.");
        _elections = _meter.CreateCounter<long>("actorphysics.elections", "{election}", "Elections that replicas of this node started.");
        if (node.Options.Metrics.Enabled)
        {
            CommitDuration = _meter.CreateHistogram("actorphysics.commit.duration", "s", "From a command's arrival until it is committed and applied.", tags: null, Seconds);
            FsyncDuration = _meter.CreateHistogram("actorphysics.fsync.duration", "s", "From an append to the journal until it is durable.", tags: null, Seconds);
            new NodeGauges(node).AddTo(_meter);
        }
    }

    internal Histogram<double>? CommitDuration { get; }

    internal Histogram<double>? FsyncDuration { get; }

    internal Meter Meter => _meter;

    /// <summary>The series that an exporter should allow; null where its default is enough.</summary>
    internal static int? MaxSeriesOf(Instrument instrument) => instrument switch
    {
        { Meter.Name: not MeterName } or Histogram<double> => null,
        { Name: "actorphysics.boundary" or "actorphysics.roles.entered" } => MaxGroups * MaxSeriesPerGroup,
        _ => MaxGroups,
    };

    internal void Applied(string group, int entries, int commands)
    {
        if (_entries.Enabled || _commands.Enabled)
        {
            ReadOnlySpan<KeyValuePair<string, object?>> tags = Tags(group);
            _entries.Add(entries, tags);
            _commands.Add(commands, tags);
        }
    }

    internal void RequestRefused(Refusal reason) => CountRefusal(Enum.GetName(reason));

    internal void Responded(ResponseOutcome outcome, RefusalCode code)
    {
        if (outcome != ResponseOutcome.Ok)
        {
            CountRefusal(code == RefusalCode.QuotaReached ? "Quota" : Enum.GetName(outcome));
        }
    }

    internal void ConnectionRefused(string reason) => _refusedConnections.Add(1, new KeyValuePair<string, object?>("reason", reason));

    internal void MessageDropped() => _dropped.Add(1);

    internal void RoleEntered(string group, LineRole role)
    {
        ReadOnlySpan<KeyValuePair<string, object?>> tags = [new("role", role.ToString()), .. Tags(group)];
        _roles.Add(1, tags);

        // Adding 0 creates the series on a node that has never stood for election.
        _elections.Add(role == LineRole.Candidate ? 1 : 0);
    }

    public void Dispose() => _meter.Dispose();

    private void CountRefusal(string? reason) => _refused.Add(1, new KeyValuePair<string, object?>("reason", reason));

    private ReadOnlySpan<KeyValuePair<string, object?>> Tags(string group) => _perGroup ? new KeyValuePair<string, object?>[] { new("group", group) } : [];
}
