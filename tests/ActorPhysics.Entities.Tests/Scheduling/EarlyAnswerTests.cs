using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class EarlyAnswerTests
{
    private const string Order = "order/1";

    private readonly TestShard _shard = new(EntityVersions.Release06);
    private readonly Attempt _call;

    public EarlyAnswerTests()
    {
        Send charge = TestShard.Call("cards");
        charge.Name = "charge";
        charge.Message.StepTag = 7;
        _shard.Commit(Order, new Outcome { Sends = { charge }, Timers = { TestShard.Timer(StepItems.DelayTimer, TestShard.Start + 5000) } });
        _call = Assert.Single(_shard.Plan());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Its_work_has_the_keys_that_the_queued_answer_gives(bool isLoggedMeanwhile)
    {
        TestShard usual = _shard.Restart();
        usual.End(Assert.Single(usual.Plan()), ResultOf("paid"));
        usual.Handle(Assert.Single(usual.Plan()), TestShard.Sending(TestShard.Call("parcels")));
        if (isLoggedMeanwhile)
        {
            Log("paid");
        }

        Assert.Equal(Verdict.Done, HandleEarly());

        Assert.Equal(Assert.Single(usual.Plan()).Item.Id, Assert.Single(_shard.Restart().Plan()).Item.Id);
        Assert.Empty(StepsFeature.Read(_shard.Machine.Tables, ByteString.CopyFromUtf8(Order)).Answers);
        Assert.Equal(Verdict.Conflict, HandleEarly());
    }

    [Theory]
    [InlineData("cancellation")]
    [InlineData("erasure")]
    [InlineData("pause")]
    [InlineData("own message")]
    [InlineData("delay")]
    [InlineData("other answer")]
    public void It_takes_no_effect_if_something_comes_between(string what)
    {
        Action comeBetween = what switch
        {
            "cancellation" => () => _shard.Commit(Order, TestShard.Sending(new Send { Cancel = "charge" })),
            "erasure" => () => _shard.Commit(Order, new Outcome { Erases = true, Deleted = true }),
            "pause" => () => _shard.Commit(Order, new Outcome { Steering = Steering.Pause }),
            "own message" => () => _shard.Commit(Order, TestShard.Sending(TestShard.Message(Order))),
            "delay" => () => _shard.Wait(5000),
            _ => () => Log("declined"),
        };

        comeBetween();

        Assert.Equal(Verdict.Conflict, HandleEarly());
        Assert.Equal(0, _shard.Queue("parcels").Pending);
    }

    private static AttemptResult ResultOf(string body) =>
        new(new Settlement { Answer = new ServiceAnswer { Body = ByteString.CopyFromUtf8(body) } }, DeliveryOutcome.Delivered);

    private void Log(string body)
    {
        _shard.End(_call, ResultOf(body));
        _shard.Plan();
    }

    private Verdict HandleEarly()
    {
        EntityCall answer = EarlyAnswers.CallOf(_call.Lane, _call.Item, ResultOf("paid").Settlement.Answer, _shard.Now);
        return _shard.Commit(Order, new Outcome { Origin = answer.Origin, Settles = answer.Settles, Sends = { TestShard.Call("parcels") } });
    }
}
