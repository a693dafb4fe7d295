using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Captures;

namespace ActorPhysics.Replicas.Tests.StateMachines.Inspection;

public sealed class StateContentTests
{
    [Fact]
    public void An_id_that_reaches_only_the_state_changes_the_digest()
    {
        (ContentDigest? one, ContentDigest? other) = (DigestOf(Subject.Of(typeof(Stamps)).Pay("a", 1)), DigestOf(Subject.Of(typeof(Stamps)).Pay("a", 1)));

        Assert.Equal(one!.Value.Basis, other!.Value.Basis);
        Assert.NotEqual(one.Value.Value, other.Value.Value);
    }

    [Fact]
    public void The_order_of_a_set_and_a_property_that_reads_the_clock_make_no_difference()
    {
        ContentDigest? digest = DigestOf(Subject.Of(typeof(Keys)).Pay("a", 1).Pay("b", 1));

        Assert.Equal(digest!.Value.Value, DigestOf(Subject.Of(typeof(Keys)).Pay("b", 1).Pay("a", 1))!.Value.Value);
        Assert.NotEqual(digest.Value.Value, DigestOf(Subject.Of(typeof(Keys)).Pay("a", 1).Pay("c", 1))!.Value.Value);
    }

    [Fact]
    public void Another_class_is_not_compared() => Assert.NotEqual(DigestOf(Subject.Of(typeof(Keys)))!.Value.Basis, DigestOf(Subject.Of(typeof(Stamps)))!.Value.Basis);

    [Fact]
    public void A_capture_that_notes_the_time_is_not_compared() => Assert.Null(DigestOf(Subject.Of(typeof(NotesTheTime))));

    [Theory]
    [InlineData("""{"a":1,"b":2}""", """{"b":2,"a":1}""", "equal")]
    [InlineData("""{"a":1,"b":2}""", """{"a":2,"b":1}""", "different")]
    [InlineData("""{"a":1}""", """{"a":1,"currency":"EUR"}""", "not compared")]
    [InlineData("12345678", "12345679", "different")]
    public void Stores_are_compared_if_their_values_have_the_same_members(string value, string otherValue, string outcome)
    {
        ContentDigest one = DigestOf(Subject.OnStore(store => new Stores(store)).Pay(value, 0))!.Value, other = DigestOf(Subject.OnStore(store => new Stores(store)).Pay(otherValue, 0))!.Value;

        Assert.Equal(outcome, one.Basis != other.Basis ? "not compared" : one.Value == other.Value ? "equal" : "different");
    }

    private static ContentDigest? DigestOf(Subject subject)
    {
        Assert.True(subject.State.IsComparable);
        using IStateCapture capture = subject.State.Definition.Verifier.Capture(subject.State.Machine);
        return StateContent.Of(subject.State.Machine).DigestOf(capture, CancellationToken.None);
    }

    private sealed record Listing(string[] Keys)
    {
        public long Age => DateTime.UtcNow.Ticks - Keys.Length;
    }

    private class Keys : Machine
    {
        protected HashSet<string> All { get; private set; } = [];

        public override long Apply(in ApplyContext context, Pay command) => All.Add(command.Key) ? 1 : 0;

        public override long Query(Ask query) => All.Count;

        public override IStateCapture Capture() => StateCapture.Json(new Listing([.. All]));

        public override void Restore(Stream snapshot) => All = [.. StateCapture.ReadJson<Listing>(snapshot).Keys];
    }

    private sealed class Stamps : Keys
    {
        public override long Apply(in ApplyContext context, Pay command) => All.Add($"{Guid.NewGuid()}") ? 1 : 0;
    }

    private sealed class NotesTheTime : Keys
    {
        public override IStateCapture Capture() => StateCapture.Json(new Listing([$"{DateTime.UtcNow.Year}"]));
    }

    private sealed class Stores(StateStore store) : Machine
    {
        public override long Apply(in ApplyContext context, Pay command)
        {
            store.Put("key"u8, Encoding.UTF8.GetBytes(command.Key));
            return 0;
        }

        public override long Query(Ask query) => store.Count;

        public override IStateCapture Capture() => store.Capture();

        public override void Restore(Stream snapshot) => store.Restore(snapshot);
    }
}
