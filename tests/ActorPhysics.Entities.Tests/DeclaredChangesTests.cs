using System.Text.Json.Nodes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

public sealed class DeclaredChangesTests
{
    private static readonly EntityType Later = new(types: null!, "state", typeof(Migrated));

    [Fact]
    public void Only_the_indexes_of_the_declared_members_are_outdated()
    {
        ByteString stored = new EntityType(types: null!, "state", typeof(Plain)).WithStamp(ByteString.CopyFromUtf8("{}"));
        var stamp = new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(stored.Span)) };

        Assert.Equal(["Key"], Later.Indexes.Where(index => index.Trusts(stamp)).Select(index => index.Name));
        Assert.Equal("changed", Read("""{"key":"k","target":"target"}""").Target);
    }

    [Theory]
    [InlineData("""{"key":"k","target":"key"}""")]
    [InlineData("""{"target":"key"}""")]
    public void A_step_that_changes_another_member_fails(string json) =>
        Assert.Contains("It has changed 'key'", Assert.Throws<EntityException>(() => Read(json)).Message, StringComparison.Ordinal);

    [Fact]
    public void The_probes_reject_an_inference_that_misses_a_member()
    {
        Assert.True(StepProbes.AreReadBy(StepReach.NamesIn));
        Assert.False(StepProbes.AreReadBy(step => StepReach.NamesIn(step)?[1..]));
        Assert.False(StepProbes.AreReadBy(step => StepReach.NamesIn(step) ?? []));
    }

    private static Migrated Read(string json) => (Migrated)Later.Read("a", ByteString.CopyFromUtf8(json));

    internal class Plain
    {
        [Indexed]
        public string Key { get; set; } = "";

        [Indexed]
        public string Target { get; set; } = "";
    }

    internal sealed class Migrated : Plain
    {
        [MigrationStep(1, Changes = [nameof(Target)])]
        public static void ChangeTarget(JsonObject json) => json[(string)json["target"]!] = "changed";
    }
}
