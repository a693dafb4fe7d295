using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Testing;

/// <summary>Entities that use one feature in each handler, and count what has reached them.</summary>
internal static class Workshop
{
    public const string Provider = "provider";

    private static long _pieces;

    /// <summary>The pieces of work that all handlers of this process have done.</summary>
    public static long Pieces => Interlocked.Read(ref _pieces);

    public static void Register(StateMachineRegistry machines) => machines
        .AddEntity<Tool>(Tool.Name)
        .AddEntity<Part>(Part.Name)
        .AddEntity<Build>(Build.Name)
        .AddEntity<Chore>("chore")
        .AddEntity<Recall>("recall");

    /// <summary>Counts pieces of work, and returns their number.</summary>
    public static int Count(int pieces)
    {
        Interlocked.Add(ref _pieces, pieces);
        return pieces;
    }

    private static void Repeat(int count, Action<int> action) => Enumerable.Range(0, count).ToList().ForEach(action);

    internal sealed record Use : IRequest<int>;

    internal sealed record Look : IRequest<int>;

    internal sealed record Engrave(int Bytes);

    internal sealed record Tell(string[] Others);

    internal sealed record Question(string[] Others);

    internal sealed record SetTimers(int Count);

    internal sealed record CallOut(int Count);

    internal sealed record Note(int Count);

    internal sealed record Append(int Count);

    internal sealed record Forget;

    internal sealed record Noted(int Number);

    internal sealed record MakeCalls(int Count);

    internal sealed record RunChildren(int Count, bool TakesEach = false);

    internal sealed record ListChores(int Count);

    internal sealed record RunListed;

    internal sealed record Inspect(string Batch);

    internal sealed class ToolState
    {
        public int Uses { get; set; }

        public string Text { get; set; } = "";
    }

    internal sealed class Tool : Entity<ToolState>
    {
        public const string Name = "tool";

        private DurableList<int> Log => ListOf<int>("log");

        public int Handle(Use _) => State.Uses += Count(1);

        public int Handle(Look _) => State.Uses;

        public void Handle(Engrave engrave) => State.Text = new string('x', engrave.Bytes);

        public void Handle(Tell tell) => Array.ForEach(tell.Others, other => Send<Tool>(other, new Use()));

        public void Handle(Question question) =>
            this.AskAll<Tool, Use>(question.Others.Select(other => (other, new Use())), TimeSpan.FromHours(1));

        public void Handle(Answers<Use, int> answers) =>
            State.Uses += Count(answers.Count(each => each.Failure is null));

        public void Handle(Answer<Use, int> answer) => State.Uses += Count(answer.Failure is null ? 1 : 0);

        public void Handle(SetTimers timers) =>
            Repeat(timers.Count, number => SetTimer($"t{number}", TimeSpan.FromMilliseconds(20), new Use()));

        public void Handle(CallOut calls) => Repeat(calls.Count, _ => Call(Provider, new Use()));

        public void Handle(Note note) => Repeat(note.Count, number => this.Record(new Noted(number)));

        public void Handle(Append append) => Repeat(append.Count, Log.Add);

        public void Handle(Forget _) => this.Erase();
    }

    internal sealed class PartState
    {
        [Indexed]
        public string Batch { get; set; } = "";

        public int Number { get; set; }

        public int Inspections { get; set; }
    }

    internal sealed class Part : Entity<PartState>
    {
        public const string Name = "part";

        public void Handle(Inspect _) => State.Inspections += Count(1);
    }

    internal sealed class Recall : BulkJob<PartState, Inspect>
    {
        protected override EntityQuery<PartState> Receivers(EntityClient entities, Inspect message) =>
            entities.States<PartState>().Where(part => part.Batch == message.Batch);
    }

    internal sealed class BuildState : ProcessState
    {
        public int Wanted { get; set; }

        public int Answers { get; set; }
    }

    internal sealed class Build : Process<BuildState>
    {
        public const string Name = "build";

        private DurableList<Use> Chores => ListOf<Use>("chores");

        public void Handle(ListChores chores) => Repeat(chores.Count, _ => Chores.Add(new Use()));

        public void Handle(RunListed _) => MoveTo(HandOutListed);

        public void Handle(MakeCalls calls)
        {
            State.Wanted = calls.Count;
            MoveTo(Order);
        }

        public void Handle(RunChildren children)
        {
            State.Wanted = children.Count;
            MoveTo(children.TakesEach ? HandOutSingly : HandOut);
        }

        private Step Order() => Call(Provider, new Use(), then: Ordered);

        private Step Ordered(Answer<Use, int> _) =>
            (State.Answers += Count(1)) == State.Wanted ? End() : GoTo(Order);

        private Step HandOut() => RunAll<Chore>(Enumerable.Repeat(new Use(), State.Wanted), then: Joined);

        private Step Joined(Answers<Use, int> answers)
        {
            State.Answers = Count(answers.Count(each => each.Failure is null));
            return End();
        }

        private Step HandOutSingly() => RunAll<Chore>(Enumerable.Repeat(new Use(), State.Wanted), Finish, each: Keep);

        private Step HandOutListed() => RunAll<Chore>(Chores, Finish, each: Keep);

        private void Keep(Answer<Use, int> answer) => State.Answers += Count(answer.Failure is null ? 1 : 0);

        private Step Finish() => End();
    }

    internal sealed class ChoreState : ProcessState;

    internal sealed class Chore : Process<ChoreState>
    {
        private Step Start(Use _) => EndWith(1);
    }
}
