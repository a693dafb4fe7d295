using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

public sealed class ConditionTests
{
    private readonly EntityTester<Watcher, WatcherState> _watcher = new();

    [Theory]
    [InlineData("member")]
    [InlineData("flag")]
    [InlineData("nested")]
    [InlineData("list")]
    [InlineData("delete")]
    public async Task A_condition_that_changes_anything_fails_its_call(string change)
    {
        await _watcher.AskAsync(new Watch(""));
        string? before = _watcher.Json;

        InvalidOperationException fault = await Assert.ThrowsAsync<InvalidOperationException>(() => _watcher.AskAsync(new Watch(change)));

        Assert.Contains("must only read the state", fault.Message, StringComparison.Ordinal);
        Assert.Equal(before, _watcher.Json);
    }

    [Fact]
    public async Task A_condition_may_read_a_list_and_a_member_that_is_made_on_demand()
    {
        await _watcher.AskAsync(new Watch("read"));

        Assert.Equal("Wait", _watcher.State!.Step);
    }

    internal sealed record Watch(string Change);

    internal sealed class WatcherState : ProcessState
    {
        private List<int>? _seen;

        public string Change { get; set; } = "";

        public int Checks { get; set; }

        public List<int> Seen => _seen ??= [];
    }

    internal sealed class Watcher : Process<WatcherState>
    {
        private DurableList<int> Log => ListOf<int>("log");

        public void Handle(Watch watch)
        {
            State.Change = watch.Change;
            if (!Exists)
            {
                MoveTo(Wait);
            }
        }

        private Step Wait() => When(IsDone, then: Wait);

        private bool IsDone()
        {
            Action act = State.Change switch
            {
                "member" => () => State.Checks++,
                "flag" => () => State.Checks = 1,
                "nested" => () => State.Seen.Add(1),
                "list" => () => Log.Add(1),
                "delete" => Delete,
                _ => () => Assert.Equal(0, Log.Count + State.Seen.Count),
            };
            act();
            return false;
        }
    }
}
