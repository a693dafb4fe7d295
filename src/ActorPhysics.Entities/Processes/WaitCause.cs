using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// The effect id from which the work of a process's next step derives. It is stored last among the waits, where release 0.5.0 takes it for an answer
/// that never comes, and drops it with them.
/// </summary>
/// <param name="HasEnded">The wait has ended under this cause, and its step was missing.</param>
/// <param name="IsRepeated">A history that a restore or put-back has undone may have had a wait with this id.</param>
internal sealed record WaitCause(ByteString Id, bool HasEnded, bool IsRepeated = false)
{
    private const string Name = "$keys";
    private const string Ended = "-ended";
    private const string Repeated = "-repeated";

    public static bool IsOne(StoredWait wait) => wait.Then.StartsWith(Name, StringComparison.Ordinal);

    /// <summary>Null if the process does not wait, or began its wait before version 13 of the machine.</summary>
    public static WaitCause? Of(ProcessState state, ByteString entity) => Array.Find(StoredWait.WithCauseOf(state), IsOne) is { } stored
        ? new WaitCause(
            StoredCause.Read(stored.Subject, entity),
            HasEnded: stored.Then.Contains(Ended, StringComparison.Ordinal),
            IsRepeated: stored.Then.Contains(Repeated, StringComparison.Ordinal))
        : null;

    public void StoreIn(ProcessState state, ByteString entity)
    {
        string name = Name + (HasEnded ? Ended : "") + (IsRepeated ? Repeated : "");
        var stored = new StoredWait(StoredWait.Answer, StoredCause.Write(Id, entity), name);
        state.SetStep(state.Step, state.StepSince, state.StepCount, state.OverdueAt, StoredWait.Join([.. StoredWait.AllOf(state), stored]));
    }
}
