using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Entities;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Reads the states of entities as the releases stored them, without a cluster.</summary>
public sealed class ReleasedStateTests
{
    public static IEnumerable<object[]> Kinds => Release.Since("0.3.0", ExpectedSpecimens.ByKind.Keys);

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task A_state_keeps_every_value(string version, string kind) =>
        CheckAsync(version, SpecimenKind.All.Single(each => each.Name == kind), ExpectedSpecimens.ByKind[kind]);

    [Fact]
    public Task A_state_keeps_its_values_after_setters_were_hidden_and_an_initial_value_changed() =>
        CheckAsync("0.3.0", new SpecimenKind.Of<EncapsulatedState>("untouched"), "900 500 tea,milk");

    /// <summary>The second visit reads what this build has stored.</summary>
    private static async Task CheckAsync(string version, SpecimenKind kind, string expected)
    {
        string file = await File.ReadAllTextAsync(Release.PathOf(version, SpecimenKind.FileName));
        (string reply, string stored) = await kind.VisitAsync(JsonSerializer.Deserialize<Dictionary<string, string>>(file)![kind.Name]);

        Assert.Equal($"2: {expected}", reply);
        Assert.Equal($"3: {expected}", (await kind.VisitAsync(stored)).Reply);
    }

    private sealed class EncapsulatedState : Specimen
    {
        public long Price { get; private set; } = 1500;
        public long Cents { get; private set; }
        public List<string> Items { get; } = ["initial"];

        public override void Fill() => throw new InvalidOperationException("the stored state was not read");

        public override string Describe() => $"{Price} {Cents} {List(Items)}";
    }
}
