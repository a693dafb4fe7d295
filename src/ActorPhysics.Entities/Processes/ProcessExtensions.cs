namespace ActorPhysics.Entities.Processes;

/// <summary>What a caller can do with the states of a process.</summary>
public static class ProcessExtensions
{
    /// <summary>Waits until the process has ended, and returns its state. It outlasts failovers, and has no time limit but the token.</summary>
    /// <exception cref="RefusedException">It was deleted, was erased or has expired, before or during the wait.</exception>
    public static Task<TState> WaitForEndAsync<TState>(this EntityStates<TState> states, string id, CancellationToken cancellation = default)
        where TState : ProcessState
    {
        ArgumentNullException.ThrowIfNull(states);
        return states.WaitAsync(id, static state => state.HasEnded, failsOnDeletion: true, cancellation);
    }
}
