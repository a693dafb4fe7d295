using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>After the healing every group has a leader, every change of the space comes to its end, every client is served, and all replicas catch up.</summary>
internal sealed class SpaceLife(SpaceRun run, IReadOnlyList<SimulatedClient> clients, ISpaceDriver driver, WorldTime healedAt)
{
    /// <summary>Every client has had an answer to something that it asked for since.</summary>
    public bool IsServed => AreServed(run, clients, healedAt) && run.Parts.All(part => part.IsServedSince(healedAt));

    /// <summary>Nothing is under way any more, and every member of every group has applied the whole of its trunk.</summary>
    public bool IsSettled =>
        clients.All(client => client.Current is null) && driver.IsIdle && run.Living.All(IsSettledIn) && UnfinishedPart is null;

    private (Symptom Symptom, string What)? UnfinishedPart => run.Parts.Select(part => part.Unfinished).FirstOrDefault(unfinished => unfinished is not null);

    /// <summary>Whether a node holds a lost replica, or a removed founder on an empty disk, with no successor. The manual lets that keep the node unready for a minute.</summary>
    public bool HasLostReplica => run.InService.SelectMany(node => node.Replicas).Any(replica => replica.Actor is { IsLost: true } or { Role: LineRole.Retired, Boundaries.Appended.Value: 0 });

    /// <summary>What the shipped health check holds against a node.</summary>
    public string? HealthProblem => HealthProbe.ProblemOf(run.InService);

    public static bool AreServed(SpaceRun run, IReadOnlyList<SimulatedClient> clients, WorldTime since)
    {
        bool[] served = new bool[clients.Count];
        for (int at = run.History.Operations.Count - 1; at >= 0 && run.History.Operations[at].Invoked >= since; at--)
        {
            OperationRecord operation = run.History.Operations[at];
            if (operation.Client < served.Length)
            {
                served[operation.Client] |= operation.Outcome == RecordedOutcome.Ok;
            }
        }

        return served.All(each => each);
    }

    public void Accuse()
    {
        string waited = $"{(run.Events.Now - healedAt).TotalSeconds:0.0} s after the healing";
        if (run.Living.FirstOrDefault(group => run.LeaderOf(group.Founding.Group) is null) is { } headless)
        {
            Report(headless, Symptom.NoLeader, $"{waited} nobody leads {headless.Founding.Group}: {Describe(headless)}");
        }
        else if (UnfinishedPart is var (symptom, _))
        {
            // Clients that are merely busy are unfinished too, and must not hide the part that is stuck.
            string unfinished = string.Join("; ", run.Parts.Select(part => part.Unfinished?.What).OfType<string>());
            Report(run.Groups.First(), symptom, $"{waited} {unfinished}{(driver.IsIdle ? "" : $"; under way: {driver.Describe()}")}");
        }
        else if (!driver.IsIdle)
        {
            Report(run.Groups.First(), Symptom.ChangeUnfinished, $"{waited} there is still under way: {driver.Describe()}");
        }
        else if (run.Living.FirstOrDefault(group => !IsSettledIn(group)) is { } behind)
        {
            Report(behind, Symptom.LeftBehind, $"{waited} {behind.Founding.Group} is not settled; its trunk ends at {behind.Observatory.Trunk.End}: {Describe(behind)}");
        }
        else if (clients.All(client => client.Current is null) && HealthProblem is { } problem)
        {
            Report(run.Groups.First(), Symptom.LeftBehind, $"{waited} all is settled, and {problem}");
        }
        else
        {
            Report(run.Groups.First(), Symptom.Unanswered, $"{waited} clients wait: {string.Join("; ", clients.Select(client => client.Current?.ToString()).OfType<string>())}");
        }
    }

    public void RequireEqualStates()
    {
        foreach (SimulatedGroup group in run.Living)
        {
            EqualStates.Require(group.Observatory, MembersOf(group).Select(replica => replica.Subject));
        }
    }

    private bool IsSettledIn(SimulatedGroup group)
    {
        GroupConfiguration configuration = group.Observatory.Book.NewestOnTrunk.Configuration;
        return configuration.Stage == MembershipStage.Settled
            && run.LeaderOf(group.Founding.Group) is { Actor.Engine.State.Queues.AreEmpty: true }
            && MembersOf(group).Count() == configuration.Members.Length
            && MembersOf(group).All(replica => replica.Actor is { Role: not LineRole.Retired } actor && actor.Boundaries.Applied == group.Observatory.Trunk.End.Index);
    }

    private IEnumerable<SimulatedReplica> MembersOf(SimulatedGroup group) =>
        run.ReplicasOf(group.Founding.Group).Where(replica => group.Observatory.Book.NewestOnTrunk.Configuration.Find(replica.Subject.Id) is not null);

    private string Describe(SimulatedGroup group) => string.Join("; ", run.ReplicasOf(group.Founding.Group).Select(replica =>
        replica.Actor is { } actor ? $"{replica.Subject.Id} {actor.Role} {actor.Epoch} {actor.Boundaries}" : $"{replica.Subject.Id} down"));

    private static void Report(SimulatedGroup group, Symptom symptom, string detail) => group.Observatory.Report(symptom, InvariantNames.Liveness, detail);
}
