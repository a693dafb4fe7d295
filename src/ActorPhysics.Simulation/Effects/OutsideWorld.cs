using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Effects;

/// <summary>
/// The receiver of all effects, with the rules that a fenced receiver has, and the monitor of <c>ExternalizationOnce</c> (seed §5.5): whoever delivers leads and has
/// committed in his epoch; what is carried out comes from the trunk, under one identity for one thing; and nothing is told to be done that never was. Requests and
/// answers are lost, late and doubled until the world is healed.
/// </summary>
internal sealed class OutsideWorld(EventQueue events, SeededRandom random, Func<GroupId, Observatory?> observatoryOf)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private const int LostPerMillion = 100_000;
    private const int DoubledPerMillion = 50_000;

    /// <summary>One effect in so many is refused for good.</summary>
    private const int Refused = 29;

    private readonly SortedDictionary<EffectId, string> _done = [];
    private readonly SortedSet<EffectId> _refused = [];
    private readonly SortedDictionary<GroupId, FencingToken> _newest = [];

    // Everything that any group ever owed, by what its applied state said.
    private readonly SortedDictionary<EffectId, Observatory> _owed = [];
    private readonly SortedDictionary<(GroupId Group, ulong Number), EffectId> _numbers = [];

    public bool IsHealed { get; set; }

    /// <summary>Hears of each accepted delivery, and whether it was executed or a duplicate.</summary>
    public Action<EffectDelivery, bool>? Accepted { get; set; }

    /// <summary>A replica begins an attempt.</summary>
    public void Carry(SimulatedReplica from, EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        RequireAuthority(from, delivery);
        if (!IsHealed && random.Chance(DoubledPerMillion))
        {
            events.Plan(events.Now + Latency() + Patience, () => Arrive(delivery));
        }

        if (!IsHealed && random.Chance(LostPerMillion))
        {
            events.Plan(events.Now + Patience, () => ended(DeliveryResult.Failed("no answer")));
            return;
        }

        events.Plan(events.Now + Latency(), () =>
        {
            DeliveryResult result = Arrive(delivery);
            bool isLost = !IsHealed && random.Chance(LostPerMillion);
            events.Plan(events.Now + (isLost ? Patience : Latency()), () => ended(isLost ? DeliveryResult.Failed("the answer was lost") : result));
        });
    }

    /// <summary>A replica applied something: what it owes, and what it takes for done, must be so.</summary>
    public void Note(SimulatedReplica replica)
    {
        OutboxState outbox = replica.Actor!.Outbox;

        // The effects of entities do not come here, and have their own judge.
        if (outbox.IsUnused || replica.Node.Cluster.Run.Entities is not null)
        {
            return;
        }

        GroupId group = replica.Group.Founding.Group;
        foreach (OwedEffect owed in outbox.Pending.Values)
        {
            _numbers.TryAdd((group, owed.Number), owed.Effect.Id);
            _owed.TryAdd(owed.Effect.Id, replica.Group.Observatory);
        }

        // Where keys change their group, effects go with them: there only the end says what became of them.
        if (replica.Actor.Ownership is not null)
        {
            return;
        }

        foreach (((GroupId Group, ulong Number) at, EffectId id) in _numbers)
        {
            if (at.Number < outbox.Next && !outbox.Pending.ContainsKey(at.Number) && !outbox.Dead.ContainsKey(id) && !_done.ContainsKey(id) && !_refused.Contains(id))
            {
                Report(replica.Group.Observatory, $"{replica.Subject.Id} takes {id} for done, and nobody has carried it out");
            }
        }
    }

    /// <summary>After the healing everything that was ever owed is carried out or refused, and all that was carried out was owed.</summary>
    public void Judge()
    {
        foreach ((EffectId id, Observatory observatory) in _owed)
        {
            if (!_done.ContainsKey(id) && !_refused.Contains(id))
            {
                Report(observatory, $"{id} was owed and was never carried out");
            }
        }

        foreach (EffectId id in _done.Keys)
        {
            if (observatoryOf(id.Origin.Group) is { } observatory && !observatory.Trunk.IsTrunk(id.Origin.Position))
            {
                Report(observatory, $"{id} was carried out, and its entry is not on the trunk");
            }
        }
    }

    private DeliveryResult Arrive(EffectDelivery delivery)
    {
        Observatory observatory = observatoryOf(delivery.Token.Group)!;
        if (_newest.TryGetValue(delivery.Token.Group, out FencingToken newest) && delivery.Token.IsOlderThan(newest))
        {
            return DeliveryResult.Fenced($"{newest} was heard");
        }

        _newest[delivery.Token.Group] = delivery.Token;
        string body = Encoding.UTF8.GetString(delivery.Effect.Payload.Span);
        if (_done.TryGetValue(delivery.IdempotencyKey, out string? first))
        {
            Accepted?.Invoke(delivery, false);
            if (first != body)
            {
                Report(observatory, $"{delivery.IdempotencyKey} came as '{first}' first, and then as '{body}'");
            }

            return DeliveryResult.Delivered;
        }

        if (delivery.IdempotencyKey.Origin.Index.Value % Refused == 0)
        {
            _refused.Add(delivery.IdempotencyKey);
            return DeliveryResult.Refused("such things are not done here");
        }

        observatory.Trace?.Note($"the outside world carries {delivery.IdempotencyKey} out, for {delivery.Token}");
        _done.Add(delivery.IdempotencyKey, body);
        Accepted?.Invoke(delivery, true);
        return DeliveryResult.Delivered;
    }

    private static void RequireAuthority(SimulatedReplica from, EffectDelivery delivery)
    {
        ReplicaActor actor = from.Actor!;
        bool isProven = delivery.Certificate.Verify(delivery.Configuration) && delivery.Certificate.Effect == delivery.IdempotencyKey;
        if (actor.Role != LineRole.Leader || actor.Epoch != delivery.Token.Epoch || actor.Progress.Applied.LeaderEpoch != actor.Epoch || !isProven)
        {
            Report(from.Group.Observatory, $"{from.Subject.Id}, {actor.Role} in {actor.Epoch}, delivers {delivery.IdempotencyKey} under {delivery.Token}");
        }
    }

    private TimeSpan Latency() => TimeSpan.FromMilliseconds(1 + random.Below(IsHealed ? 5 : 100));

    private static void Report(Observatory observatory, string detail) => observatory.Report(Symptom.UnfencedEffect, InvariantNames.ExternalizationOnce, detail);
}
