using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using Google.Protobuf;

namespace ActorPhysics.Wire.Tests;

public sealed class OutboxCodecTests
{
    private static readonly Coordinate Place = new(new GroupId(7), new ConfigEpoch(1), new LeaderEpoch(4), new LogIndex(9));
    private static readonly EffectId Id = new(new GroupIncarnation(0xab), Place, new EntryOrdinal(2), 1);

    [Fact]
    public void An_outbox_comes_back_from_its_bytes()
    {
        OutboxState outbox = OutboxState.Empty
            .With(new OutboundEffect(Id, "bank", "alice", "pay"u8.ToArray(), new LogTime(5), SpaceKey.OfText("alice")), Place)
            .With(new OutboundEffect(Id with { Ordinal = 2 }, "bank", "", default, new LogTime(6), Owner: null), Place);
        outbox = outbox.After(OutboxOrder.End([new EffectEnd(1, false, 3, "closed")]), Place, new LogTime(8), out _).BornAnew(new ConfigEpoch(3));
        byte[] bytes = Bytes(outbox);

        OutboxState read = OutboxFormat.Read(new MemoryStream(bytes));

        Assert.Equal(bytes, Bytes(read));
        Assert.Equal("pay"u8.ToArray(), read.Pending[0].Effect.Payload.ToArray());
        Assert.Equal(("closed", 3U, null), (read.Dead.Values.Single().Reason, read.Dead.Values.Single().Attempts, read.Dead.Values.Single().Effect.Owner));
        for (int length = 0; length < bytes.Length; length++)
        {
            Exception? fault = Record.Exception(() => OutboxFormat.Read(new MemoryStream(bytes, 0, length)));
            Assert.True(fault is null or InvalidDataException, $"{length}: {fault}");
        }
    }

    /// <summary>Found by simulation (seed 69): a replica could not restore the outbox of a group whose effects were all delivered.</summary>
    [Fact]
    public void An_outbox_from_which_everything_was_delivered_comes_back()
    {
        OutboxState outbox = OutboxState.Empty.With(new OutboundEffect(Id, "bank", "", default, default, Owner: null), Place);
        outbox = outbox.After(OutboxOrder.End([EffectEnd.Delivered(0)]), Place, default, out _);
        OutboxState read = OutboxFormat.Read(new MemoryStream(Bytes(outbox)));
        Assert.Equal((1UL, 0), (read.Next, read.Pending.Count));
    }

    [Fact]
    public void An_order_comes_back_from_its_bytes()
    {
        var order = new OutboxOrder([new EffectEnd(4, false, 7, "no")], [Id], [Id with { Ordinal = 9 }]);
        Assert.True(OutboxCodec.TryDecode(OutboxCodec.Encode(order), out OutboxOrder? read));
        Assert.Equal(order.Ended.Single(), read.Ended.Single());
        Assert.Equal((order.Requeued.Single(), order.Dropped.Single()), (read.Requeued.Single(), read.Dropped.Single()));
    }

    [Fact]
    [Trait("Seed", "3.2")]
    public void A_receiver_proves_a_certificate_again_and_notices_any_other_epoch()
    {
        ReplicaId[] voters = [new(1), new(2), new(3)];
        var configuration = GroupConfiguration.Create(
            Place.Group, Id.Incarnation, ConfigEpoch.Founding, [.. voters.Select(voter => new Member(voter, new NodeId(voter.Value), MemberRole.Voter))],
            QuorumSystem.Majority(voters), CrashRecovery.Instance);
        var commit = CommitEvidence.Gather(configuration, new LogPosition(new LeaderEpoch(5), new LogIndex(12)), voters[0], [new(12), new(12), new(3)]);
        EpochRuns runs = EpochRuns.Empty.With(Place.Position).With(new LogPosition(new LeaderEpoch(5), new LogIndex(11)));
        var token = new FencingToken(Place.Group, new ConfigEpoch(2), new LeaderEpoch(5));
        var certificate = ExternalizationCertificate.TryProve(new ExternalizationEvidence(Id, Place, token, commit, runs), configuration)!;

        byte[] bytes = ExternalizationProof.Encode(certificate, configuration);
        ExternalizationCertificate? read = ExternalizationProof.TryProve(bytes, out GroupConfiguration? claimed, out string? refusal);

        Assert.Null(refusal);
        Assert.Equal((Id, token, configuration.Epoch), (read!.Effect, read.Token, claimed!.Epoch));
        Assert.Null(ExternalizationProof.TryProve(bytes.AsSpan(0, bytes.Length / 2), out _, out refusal));
        Assert.NotNull(refusal);

        Protos.ExternalizationProof forged = Protos.ExternalizationProof.Parser.ParseFrom(bytes);
        forged.Commit.Frontier.Epoch++;
        Assert.Null(ExternalizationProof.TryProve(forged.ToByteArray(), out _, out refusal));
        Assert.NotNull(refusal);
    }

    private static byte[] Bytes(OutboxState outbox)
    {
        using var stream = new MemoryStream();
        OutboxFormat.Write(outbox, stream);
        return stream.ToArray();
    }
}
