using ActorPhysics.Core.Fitness;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Fitness;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>Runs the node's <see cref="FitnessJudge"/>, and acts on its verdict. Used on the loop. See docs/design/fitness.md.</summary>
internal sealed partial class FitnessWatch(NodeCore node) : ITimerTarget
{
    private readonly FitnessJudge _judge = new(node.Options.Protocol.ElectionTimeout.Max);
    private FitnessMeter? _meter;
    private volatile LastReview? _last;
    private bool _hasStoodLast;

    public PeerVitals Peers { get; } = new(node);

    public LeaderShedding Shedding => field ??= new LeaderShedding(node, Peers);

    public FitnessVerdict Verdict => _judge.Verdict;

    /// <inheritdoc cref="FitnessJudge.CanStore"/>
    public bool CanStore => _judge.CanStore;

    /// <inheritdoc cref="FitnessJudge.IsOnProbation"/>
    public bool IsOnProbation => _judge.IsOnProbation;

    /// <inheritdoc cref="FitnessJudge.LastingSync"/>
    public TimeSpan LastingSync => _judge.LastingSync;

    /// <summary>Whether the config group should count the node as absent, so that it places no replicas here and in time replaces them.</summary>
    public bool IsAsGoodAsDown => IsStalledAlone && Verdict.Own >= 2 * _judge.StallLimit && !node.Leaders.Any();

    /// <summary>Why the clients of a replica without a leader should go to another node; null if they need not.</summary>
    public string? JournalStall => IsStalledAlone && Verdict.Cause == Delay.Sync ? FitnessText.Of(node.Id, Verdict) : null;

    public IEnumerable<NodeProblem> Problems => Verdict.Level == FitnessLevel.Fit
        ? []
        : [new NodeProblem(FitnessText.Of(node.Id, Verdict), BlocksReadiness: IsStalledAlone) { Unfitness = Verdict.Level }];

    /// <summary>Callable from any thread, so it also tells of a loop that is stuck.</summary>
    public FitnessVerdict VerdictFromOutside
    {
        get
        {
            if (_last is not { } last)
            {
                return default;
            }

            TimeSpan silence = node.Ports.Time.GetElapsedTime(last.Timestamp);
            return silence < _judge.StallLimit ? last.Verdict : new FitnessVerdict(FitnessLevel.Stalled, Delay.Loop, silence);
        }
    }

    // If no peer could take its requests, a failing probe would only end those that still work.
    private bool IsStalledAlone => Verdict.Level == FitnessLevel.Stalled && Peers.All.Any(peer => peer.CanStore);

    private bool HasReplicas => node.AllReplicas().Any();

    /// <summary>A node without replicas does other work than those with some, and is no measure for them.</summary>
    private Vitals OwnVitals => HasReplicas
        ? new Vitals(Verdict.Level, CanStore, TakesLeaders: !IsOnProbation && !node.LeaderFitness.DeclinesAll(), _judge.Usual)
        : Vitals.Unjudged with { CanStore = false, TakesLeaders = false };

    /// <summary>Answers <see cref="RequestKind.ReadVitals"/>.</summary>
    public static void Answer(NodeCore node, AdminRequests.PendingReply reply, in ClientRequest request)
    {
        if (request.Operation.IsEmpty)
        {
            reply.Answer(VitalsCodec.Encode(node.Fitness.OwnVitals));
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public void Start()
    {
        if (node.Options.Node.JudgesFitness)
        {
            node.Loop.SetTimer(node.Loop.Now + FitnessJudge.Interval, this, tag: 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Start();
        FitnessVerdict before = Verdict;
        bool wasOnProbation = IsOnProbation;
        _meter = HasReplicas ? _meter ?? new FitnessMeter(node) : null;
        FitnessReading reading = _meter?.Read() ?? default;
        reading = reading with { NearestRoundTrip = Peers.NearestRoundTrip, IsCatchingUp = node.LeaderFitness.IsCatchingUp() };
        _judge.Review(node.Loop.Now, reading, Peers.All);
        _last = new LastReview(Verdict, node.Ports.Time.GetTimestamp());
        Announce(before, wasOnProbation);
        TellReplicas(standsLast: IsOnProbation && Peers.All.Any(peer => peer.TakesLeaders));
        Shedding.Review(Verdict.Level, CanStore);
        if (HasReplicas)
        {
            Peers.AskAll();
        }
    }

    private void Announce(FitnessVerdict before, bool wasOnProbation)
    {
        if (Verdict.Level > before.Level)
        {
            LogUnfit(node.Logger, FitnessText.Of(node.Id, Verdict));
        }
        else if (wasOnProbation && !IsOnProbation)
        {
            LogFitAgain(node.Logger);
        }

        if (wasOnProbation != IsOnProbation)
        {
            node.Reporter?.Nudge();
        }
    }

    private void TellReplicas(bool standsLast)
    {
        if (!standsLast && !_hasStoodLast)
        {
            return;
        }

        _hasStoodLast = standsLast;
        foreach (ReplicaActor replica in node.Replicas.Actors.Where(replica => !replica.IsStopped && replica.Engine.Stepper.StandsLast != standsLast))
        {
            // A full mailbox is tried again at the next review.
            _hasStoodLast = true;
            replica.TryTell(new CandidacyMail(standsLast), MailClass.Peer);
        }
    }

    [LoggerMessage(1130, LogLevel.Warning, "{Verdict}. It passes its leaders to fitter nodes, if there are any")]
    private static partial void LogUnfit(ILogger logger, string verdict);

    [LoggerMessage(1131, LogLevel.Information, "The node has stayed fit, and takes leaders again")]
    private static partial void LogFitAgain(ILogger logger);

    private sealed record LastReview(FitnessVerdict Verdict, long Timestamp);
}
