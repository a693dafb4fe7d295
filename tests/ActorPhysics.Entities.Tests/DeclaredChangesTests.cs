using System.Text.Json.Nodes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

public sealed class DeclaredChangesTests
{
    private static readonly EntityType Later = new(types: null!, "state", typeof(Migrated));

    [Fact]
    public void Only_the_indexes_of_the_declared_members_are_outdated()
    {
        Assert.Equal(["Key"], TrustedBy(Later, typeof(Plain)));
        Assert.Equal("changed", Read("""{"key":"k","target":"target"}""").Target);
    }

    [Theory]
    [InlineData("""{"key":"k","target":"key"}""")]
    [InlineData("""{"target":"key"}""")]
    public void A_step_that_changes_another_member_fails(string json) =>
        Assert.Contains("It has changed 'key'", Assert.Throws<EntityException>(() => Read(json)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_step_that_declares_nothing_outdates_every_index_of_the_states_that_have_yet_to_pass_it()
    {
        var latest = new EntityType(types: null!, "state", typeof(MigratedTwice));

        Assert.Empty(TrustedBy(latest, typeof(Plain)));
        Assert.Equal(["Key"], TrustedBy(latest, typeof(Undeclared)));
    }

    private static IEnumerable<string> TrustedBy(EntityType type, Type writer)
    {
        ByteString stored = new EntityType(types: null!, "state", writer).WithStamp(ByteString.CopyFromUtf8("{}"));
        var stamp = new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(stored.Span)) };
        return type.Indexes.Where(index => index.Trusts(stamp)).Select(index => index.Name);
    }

    private static Migrated Read(string json) => (Migrated)Later.Read("a", ByteString.CopyFromUtf8(json));

    internal class Plain
    {
        [Indexed]
        public string Key { get; set; } = "";

        [Indexed]
        public string Target { get; set; } = "";
    }

    internal class Undeclared : Plain
    {
        [MigrationStep(1)]
        public static void RemoveNote(JsonObject json) => json.Remove("note");
    }

    internal sealed class MigratedTwice : Undeclared
    {
        [MigrationStep(2, Changes = [nameof(Target)])]
        public static void ClearTarget(JsonObject json) => json["target"] = "";
    }

    internal sealed class Migrated : Plain
    {
        [MigrationStep(1, Changes = [nameof(Target)])]
        public static void ChangeTarget(JsonObject json) => json[(string)json["target"]!] = "changed";
    }
}
