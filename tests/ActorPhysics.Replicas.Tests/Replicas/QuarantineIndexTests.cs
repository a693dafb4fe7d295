using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>A log of three entries: three puts, a proposal to quarantine the second, and its confirmation.</summary>
public sealed class QuarantineIndexTests
{
    private static readonly LogIndex Entry = new(1);
    private static readonly LogIndex Proposal = new(2);
    private static readonly string[] Keys = ["a", "b", "c"];

    private readonly HistoryLog _log = new(default) { Pages = new LogPages(pageBytes: 1, QuarantineIndex.IsOrder) };
    private readonly QuarantineIndex _index;

    public QuarantineIndexTests()
    {
        _index = new QuarantineIndex(_log);
        Append(epoch: 1, CommandKind.User, [.. Keys.Select(key => KvCommands.Put(key, "v"u8))]);
        Append(epoch: 1, CommandKind.Quarantine, Order(QuarantineStep.Propose, default));
        Append(epoch: 1, CommandKind.Quarantine, Order(QuarantineStep.Confirm, Proposal));
    }

    [Fact]
    public void A_replay_skips_the_quarantined_command_and_applies_the_rest_of_its_entry()
    {
        _index.Refresh(default, default, committed: _log.End);
        var state = new ReplicatedState(KvMachine.Definition, new GroupId(1), SessionLimits.Default);

        new LogReplay(_log, ConfigurationTrail.Of(new ReplicaWorld(voters: 1).Configuration), _index, default, _log.End).ApplyTo(state);

        Assert.Equal(["a", "c"], Keys.Where(key =>
        {
            using var answer = new PooledBuffer();
            state.Query(KvCommands.Get(key), scope: null, answer);
            return KvResult.OutcomeOf(answer.WrittenSpan) != KvOutcome.NotFound;
        }));
    }

    [Fact]
    public void An_uncommitted_confirmation_decides_nothing_and_is_forgotten_when_it_is_pruned()
    {
        _index.Refresh(default, default, committed: Proposal);
        Assert.NotNull(_index.PendingFor(Entry));
        Assert.Empty(_index.QuarantinedIn(Entry));

        _log.PruneTo(Proposal);
        Append(epoch: 2, CommandKind.Quarantine, Order(QuarantineStep.Cancel, Proposal));
        _index.Refresh(default, default, committed: _log.End);

        Assert.Null(_index.PendingFor(Entry));
        Assert.Empty(_index.QuarantinedIn(Entry));
    }

    [Fact]
    public void A_replica_that_learns_of_a_quarantine_after_it_applied_the_entry_stops() =>
        Assert.Throws<InvariantViolationException>(() => _index.Refresh(restored: default, applied: Entry, committed: _log.End));

    [Fact]
    public void Orders_are_found_in_evicted_pages()
    {
        while (_log.Pages!.CachedCount > 0)
        {
            _log.EvictPage();
        }

        _log.Pages.UnloadExcept([]);
        _index.Refresh(default, default, committed: _log.End);

        Assert.True(_log.NeedsLoad(Entry));
        Assert.Equal([new EntryOrdinal(1)], _index.QuarantinedIn(Entry));
    }

    private static byte[] Order(QuarantineStep step, LogIndex proposal) => new QuarantineOrder(step, Entry, new EntryOrdinal(1), proposal).Encode();

    private void Append(ulong epoch, CommandKind kind, params byte[][] payloads)
    {
        var batch = new CommandBatchWriter();
        Array.ForEach(payloads, payload => batch.Add(new CommandView { Kind = kind, Payload = payload }));
        _log.Append(new CommandEntry(new LogPosition(new LeaderEpoch(epoch), _log.End.Next), batch.Take(), payloads.Length, default));
        _log.Pages!.Add(_log[_log.End], new RecordNumber(_log.End.Value));
    }
}
