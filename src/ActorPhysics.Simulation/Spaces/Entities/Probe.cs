using ActorPhysics.Entities;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities;

internal enum ProbeAction
{
    Write,
    Read,
    Delete,

    /// <summary>A write that neither fails nor starts anything.</summary>
    Mark,
}

internal class ProbeState
{
    /// <summary>The number of the handler run that stored it.</summary>
    public int Writer { get; set; }

    [Indexed]
    public int Color { get; set; }

    /// <summary>In some seeds it is long enough for changes to be logged as patches, or for the state to lie apart from its row.</summary>
    public string Padding { get; set; } = "";

    /// <summary>How long the entity's list must be.</summary>
    public int Listed { get; set; }

    /// <summary>What that list must end with.</summary>
    public int LastListed { get; set; }
}

/// <summary>The state of the next build. Its new index has the nodes rewrite all older states, once they all run that build.</summary>
internal sealed class NextProbeState : ProbeState
{
    [Indexed]
    public int Shade { get; set; } = 1;
}

/// <summary>A client's call, or a step of its transaction. The reply, and the text of a refusal, is the number of the handler run.</summary>
internal sealed record ProbeCall(int Operation, int Step, ProbeAction Action) : IRequest<int>;

internal sealed record ProbeTimer(int Setter, string Name);

/// <summary>Its subject keeps its key after a restore.</summary>
internal sealed record ProbeMessage(int Sender, int Index) : IHasSubject
{
    string IHasSubject.Subject => $"{Index}";
}

/// <summary>A call to the simulated service, which answers with the negated number or refuses.</summary>
internal sealed record ProbeRequest(int Sender) : IRequest<int>
{
    public const string Destination = "service";
}

internal sealed class Probe(ProbeHistory history) : ProbeOf<ProbeState>(history)
{
    public const string Name = "probe";
    public const int Colors = 3;

    protected override void SendToPeer(string id, ProbeMessage message) => Send<Probe>(id, message);
}

/// <summary>Takes the place of <see cref="Probe"/> in a process of a later version.</summary>
internal sealed class NextProbe(ProbeHistory history) : ProbeOf<NextProbeState>(history)
{
    protected override void SendToPeer(string id, ProbeMessage message) => Send<NextProbe>(id, message);
}

/// <summary>An entity that does something else each time that a handler runs, and records it.</summary>
/// <remarks>A state names its run, so clients see which runs took effect.</remarks>
internal abstract class ProbeOf<TState>(ProbeHistory history) : Entity<TState>
    where TState : ProbeState, new()
{
    private static readonly string[] TimerNames = ["x", "x", "y"];

    /// <summary>The runs that have written since the entity began, if the seed uses collections.</summary>
    private DurableList<int> Writers => ListOf<int>("writers");

    private SeededRandom Random => history.Random;

    /// <summary>A run that finds its list at odds with its state fails the seed, whether or not it takes effect.</summary>
    public async ValueTask<int> HandleAsync(ProbeCall call)
    {
        if (Writers.Count != State.Listed
            || (State.Listed > 0 && Random.OneIn(2) && await Writers.GetAsync(State.Listed - 1).ConfigureAwait(true) != State.LastListed))
        {
            history.TornReads.Add($"the list of '{Id}' does not belong to its state {State.Writer}");
        }

        return Run(call);
    }

    public void Handle(ProbeTimer timer) => Receive(timer);

    public void Handle(ProbeMessage message) => Receive(message);

    public void Handle(Answer<ProbeRequest, int> answer) => Receive(answer.Request).Answer = answer.Failure ?? $"{answer.Reply}";

    protected abstract void SendToPeer(string id, ProbeMessage message);

    private int Run(ProbeCall call)
    {
        // A read that looked at the time would never be served locally.
        ProbeRun run = history.BeginRun(Id, call, State.Writer, call.Action == ProbeAction.Read ? default : Now);
        switch (call.Action)
        {
            case ProbeAction.Write:
                Act(run);
                return Random.OneIn(6) ? throw new RefusedException($"{run.Number}") : End(run);
            case ProbeAction.Delete:
                Delete();
                run.Deletes = Exists;
                return run.Number;
            case ProbeAction.Mark:
                (State.Writer, State.Color, run.Writes) = (run.Number, run.Color, true);
                return run.Number;
            default:
                return run.Number;
        }
    }

    private ProbeRun Receive(object cause)
    {
        ProbeRun run = history.BeginRun(Id, cause, State.Writer, Now);
        if (cause is ProbeTimer timer && Random.OneIn(2))
        {
            // This is how a periodic timer ends.
            Cancel(run, timer.Name);
        }

        Act(run);
        End(run);
        return run;
    }

    private int End(ProbeRun run)
    {
        run.Writes = !Random.OneIn(10);
        return run.Writes ? run.Number : throw new InvalidOperationException($"run {run.Number} fails");
    }

    /// <summary>A delivery starts less than one other on average, so the entities come to rest.</summary>
    private void Act(ProbeRun run)
    {
        (State.Writer, State.Color) = (run.Number, run.Color);
        State.Padding = run.Number % 8 == 0 ? "" : history.Padding;
        if (history.UsesCollections)
        {
            Writers.Add(run.Number);
            (State.Listed, State.LastListed) = (State.Listed + 1, run.Number);
        }

        (string name, TimeSpan delay) = (Random.Pick(TimerNames), TimeSpan.FromMilliseconds(Random.Below(400)));
        switch (Random.Below(run.Cause is ProbeCall ? 9 : 27))
        {
            case 0 or 1 or 2:
                TimeSpan? period = Random.OneIn(3) ? TimeSpan.FromMilliseconds(Random.Between(50, 300)) : null;
                SetTimer(name, delay, new ProbeTimer(run.Number, name), period);
                run.Timers.Add((name, new PlannedTimer(run.Number, Now + delay, period)));
                break;
            case 3:
                Cancel(run, name);
                break;
            case 4 when run.Cause is ProbeCall:
                // Each entity gets a run, so that some of those cross shards.
                foreach (string each in history.Ids.SelectMany(id => Enumerable.Repeat(id, Random.Between(2, 3))))
                {
                    SendToPeer(each, new ProbeMessage(run.Number, run.Receivers.Count));
                    run.Receivers.Add(each);
                }

                break;
            case 4 or 5:
                string receiver = Random.Pick(history.Ids);
                for (int index = 0, count = Random.Between(1, 2); index < count; index++)
                {
                    SendToPeer(receiver, new ProbeMessage(run.Number, index));
                    run.Receivers.Add(receiver);
                }

                break;
            case 6 or 7:
                Call(ProbeRequest.Destination, new ProbeRequest(run.Number));
                run.CallsService = true;
                break;
            case 8 when Id == history.Ids[0]:
                ExpireAfter(delay);
                run.Timers.Add((PlannedTimer.Expiry, new PlannedTimer(run.Number, Now + delay, Period: null)));
                break;
            default:
                break;
        }
    }

    private void Cancel(ProbeRun run, string name)
    {
        CancelTimer(name);
        run.Timers.Add((name, null));
    }
}
