using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Stores;

/// <summary>What it takes for PostgreSQL's answer to a COMMIT to mean that the commit is durable (docs/design/postgresql.md).</summary>
[Experimental("APINTERNAL")]
public static class PostgresSync
{
    /// <summary>
    /// A select list to run inside the transaction, so that it also holds behind a transaction pooler. It raises <c>synchronous_commit = off</c> and keeps every other
    /// value, and it lets the warning of <see cref="IsCancelledWait"/> through.
    /// </summary>
    public const string Settings =
        "set_config('synchronous_commit', COALESCE(NULLIF(current_setting('synchronous_commit'), 'off'), 'on'), true), set_config('client_min_messages', 'warning', true)";

    public const string CancelledWait = "The COMMIT was cancelled while it waited for PostgreSQL's synchronous standby, so a fail-over may lose it.";

    /// <summary>A COMMIT whose wait for the standby is cancelled succeeds, with only a warning. Its text is translated, but the name of the server's routine is not.</summary>
    public static bool IsCancelledWait(string? routine) => routine == "SyncRepWaitForLSN";
}
