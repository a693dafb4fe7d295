using System.Text.Json;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

public sealed class EffectSaltTests
{
    private static readonly HostReport NewBuild = new() { MachineVersion = 1, TakesEffectSalt = true };
    private static readonly HostReport OldBuild = new() { MachineVersion = 1 };
    private static readonly byte[] Emitting = JsonSerializer.SerializeToUtf8Bytes(new Note("k", -1), JsonPayload.Strict);

    private readonly ShardReplica _group = new(LedgerMachine.Definition, new GroupId(1), ShardReplica.Keys(KeyRange.All)) { Now = 1_000 };

    private IEnumerable<ulong> Incarnations => _group.State.Outbox.Pending.Values.Select(owed => owed.Effect.Id.Incarnation.Value);

    [Fact]
    public void Pending_and_prepared_effects_keep_their_keys_and_later_ones_get_the_first_salt()
    {
        _group.State.Incarnation = new GroupIncarnation(0x9);
        _group.Note("a", -1);
        _group.Apply(CommandKind.Prepare, TestParts.Prepare(1, Emitting));
        _group.Apply(Salt(0x50));
        _group.Apply(Salt(0x60));
        _group.Apply(CommandKind.Finish, TestParts.Commit(1));
        _group.Note("a", -2);

        Assert.Equal([0x9UL, 0x9UL, 0x59UL], Incarnations);
    }

    [Fact]
    public void The_salt_outlasts_a_snapshot_without_effects_and_a_restore()
    {
        _group.Apply(Salt(0x50));
        _group.Restart();
        _group.Apply(CommandKind.Prepare, TestParts.Prepare(1, Emitting));
        _group.State.BeginIncarnation(new ConfigEpoch(5), former: new GroupIncarnation(0x9));
        _group.Restart();
        _group.State.Incarnation = new GroupIncarnation(0xA);
        _group.Apply(CommandKind.Finish, TestParts.Commit(1));
        _group.Note("k", -2);

        Assert.Equal([0x59UL, 0x5AUL], Incarnations);
    }

    [Fact]
    public void The_very_first_effect_of_a_group_is_salted()
    {
        var world = new ReplicaWorld(voters: 1, LedgerMachine.Definition);
        world.Elect();
        world.Offer(1, CommandKind.User, Emitting);
        world.Commit();

        Assert.NotEqual(world.Configuration.Incarnation, Assert.Single(world.Actor.Outbox.Pending.Values).Effect.Id.Incarnation);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_group_waits_for_an_old_build_but_not_for_a_late_founder(bool isPeerNew)
    {
        var world = new ReplicaWorld(voters: 3, LedgerMachine.Definition);
        world.ElectWithPeer(isPeerNew ? NewBuild : OldBuild);

        Assert.Equal(isPeerNew, world.Actor.Engine.EffectSalt.AddTo(default).EffectSalt != 0);
    }

    [Fact]
    public void A_group_with_a_history_waits_until_every_member_has_the_new_build()
    {
        var world = new ReplicaWorld(voters: 3, LedgerMachine.Definition);
        world.ElectWithPeer(OldBuild);
        world.Offer(1, CommandKind.User, Emitting);
        world.Commit();

        world.Actor.Engine.Admission.Hear(new ReplicaId(2), NewBuild);
        Assert.Equal(0UL, world.Actor.Engine.EffectSalt.AddTo(default).EffectSalt);
        world.Actor.Engine.Admission.Hear(new ReplicaId(3), NewBuild);
        Assert.NotEqual(0UL, world.Actor.Engine.EffectSalt.AddTo(default).EffectSalt);
    }

    [Fact]
    public void A_salted_command_has_a_kind_that_older_builds_refuse()
    {
        byte[] encoded = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(Salt(1));

        Assert.Equal(141u, Wire.Protos.Command.Parser.ParseFrom(encoded).Kind);
    }

    [Fact]
    public void Each_run_salts_its_own_effects_and_a_prepared_one_keeps_the_salt_of_its_entry()
    {
        _group.Apply(Salt(0x50));
        _group.Apply(RunSalt(0x60));
        _group.Note("a", -1);
        _group.Apply(CommandKind.Prepare, TestParts.Prepare(1, Emitting));
        _group.Apply(RunSalt(0x70));
        _group.Note("a", -2);
        _group.Apply(RunSalt(0x80));
        _group.Restart();
        _group.State.Incarnation = default;

        _group.Apply(CommandKind.Finish, TestParts.Commit(1));
        _group.Note("a", -3);

        Assert.Equal([0x60UL, 0x70UL, 0x60UL, 0x80UL], Incarnations);
        _group.Apply(RunSalt(0x90));
        Assert.Single(_group.State.Outbox.RunSalts);
    }

    [Fact]
    public void A_salt_is_renewed_only_once_every_member_can_apply_that()
    {
        HostReport renewing = NewBuild with { RenewsEffectSalt = true };
        var world = new ReplicaWorld(voters: 3, LedgerMachine.Definition);
        world.ElectWithPeer(renewing);
        world.Actor.Engine.Admission.Hear(new ReplicaId(3), NewBuild);
        Assert.False(world.Actor.Engine.EffectSalt.AddTo(RunSalt(1)).RenewsSalt);

        world.Actor.Engine.Admission.Hear(new ReplicaId(3), renewing);
        Assert.True(world.Actor.Engine.EffectSalt.AddTo(default).RenewsSalt);
    }

    [Fact]
    public void A_renewal_has_a_kind_that_release_0_6_refuses()
    {
        byte[] encoded = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(RunSalt(1));

        Assert.Equal(269u, Wire.Protos.Command.Parser.ParseFrom(encoded).Kind);
    }

    private static CommandView RunSalt(ulong salt) => Salt(salt) with { RenewsSalt = true };

    private static CommandView Salt(ulong salt) => new() { Kind = CommandKind.NoteTime, EffectSalt = salt };
}
