namespace ActorPhysics.Actors.Platform;

/// <summary>
/// Statements that raise <c>synchronous_commit = off</c>, under which PostgreSQL reports a commit before it is durable. Every other
/// value waits for the local disk, and is left as it is.
/// </summary>
internal static class PostgresSync
{
    public const string ForTransaction = "SELECT set_config('synchronous_commit', 'on', true)" + IfOff;
    public const string ForSession = "SELECT set_config('synchronous_commit', 'on', false)" + IfOff;

    private const string IfOff = " WHERE current_setting('synchronous_commit') = 'off'";
}
