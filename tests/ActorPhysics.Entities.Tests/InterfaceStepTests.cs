using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

public sealed class InterfaceStepTests
{
    [JsonDerivedType(typeof(Card), "card")]
    public interface IPayment
    {
        [MigrationStep(1)]
        private static void CountCents(JsonObject json) => json["amount"] = (long)json["amount"]! * 100;
    }

    [Fact]
    public void A_step_of_an_interface_runs_once_for_its_subtypes()
    {
        string json = After<Closed<IPayment>>(state => state.Changes++, """{"changes":0,"value":{"$type":"card","amount":2}}""" + FieldsTrailer);

        Assert.Equal(new Card(200), Read<Closed<IPayment>>(json).Value);
    }

    public sealed record Card(long Amount) : IPayment;
}
