using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Upgrade;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class PackedAnswerTests
{
    [Fact]
    public void A_success_has_the_bytes_of_the_last_release_until_its_shard_is_upgraded()
    {
        DeliveryResult result =
            DeliveryResult.Delivered with { Status = 201, MediaType = "text/plain", Answer = "ok"u8.ToArray() };

        // 201 is 0011001001, and text is 01.
        Check(result, new ServiceAnswer { Body = ByteString.CopyFromUtf8("\r\t\r" + "\t  \t  \t\t  " + "\t " + "ok") });
    }

    [Fact]
    public void So_has_a_refusal() => Check(
        DeliveryResult.Refused("No.") with { Status = 402, Answer = "a\u001fb"u8.ToArray() },
        new ServiceAnswer { Refusal = "No.\u001f402\u001fa\u001fb" });

    private static void Check(DeliveryResult result, ServiceAnswer released)
    {
        ServiceAnswer answer = ServiceAnswers.Encode(result);

        Assert.Equal(result.Status, answer.Status);
        Assert.Equal(answer, AttemptAt(EntityVersions.Release07).Fit(answer));
        Assert.Equal(released, AttemptAt(EntityVersions.Release06).Fit(answer));
        Assert.Equal(answer, PackedAnswers.Unpack(released));
    }

    private static Attempt AttemptAt(int version)
    {
        var shard = new TestShard(version);
        shard.Commit("chat/a", TestShard.Sending(TestShard.Call("model")));
        return Assert.Single(shard.Plan());
    }
}
