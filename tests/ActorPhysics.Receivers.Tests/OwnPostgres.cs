using System.Diagnostics;
using Npgsql;

namespace ActorPhysics.Receivers.Tests;

/// <summary>A PostgreSQL server from <c>.ci/postgres</c>, for a test that changes the server's settings.</summary>
internal sealed class OwnPostgres : IDisposable
{
    private const string Pooler = "/usr/sbin/pgbouncer";

    private readonly string _folder;
    private Process? _pooler;

    public OwnPostgres()
    {
        Connection = RunScript().Trim();
        _folder = new NpgsqlConnectionStringBuilder(Connection).Host!;
    }

    public static string? Obstacle => Script is not null && PostgresServer.Address is not null && Directory.Exists("/usr/lib/postgresql") ? null : "needs PostgreSQL's programs, as Debian installs them";

    public static string? PoolerObstacle => Obstacle ?? (File.Exists(Pooler) ? null : "needs pgbouncer");

    public string Connection { get; }

    private static string? Script
    {
        get
        {
            for (DirectoryInfo? folder = new(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
            {
                if (Path.Combine(folder.FullName, ".ci", "postgres") is var script && File.Exists(script))
                {
                    return script;
                }
            }

            return null;
        }
    }

    public async Task<object?> RunAsync(string sql)
    {
        await using var connection = new NpgsqlConnection($"{Connection};Pooling=false;Options=-c synchronous_commit=local");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Makes commits wait for a standby that never comes.</summary>
    public async Task LoseStandbyAsync()
    {
        await RunAsync("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
        await RunAsync("SELECT pg_reload_conf()");
        await RunAsync("CREATE TABLE probe (n int)");

        // The server's processes take the setting one after another, so try until a commit does wait.
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await CancelWaitOfAsync(RunAsync("SET synchronous_commit = on; INSERT INTO probe VALUES (1)")))
        {
            deadline.Token.ThrowIfCancellationRequested();
        }
    }

    public async Task DropStandbyAsync()
    {
        await RunAsync("ALTER SYSTEM RESET synchronous_standby_names");
        await RunAsync("SELECT pg_reload_conf()");
    }

    /// <summary>Cancels every commit that waits for the standby, until the task has ended. Returns whether there was one.</summary>
    public async Task<bool> CancelWaitOfAsync(Task task)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        bool hasCancelled = false;
        while (!task.IsCompleted)
        {
            deadline.Token.ThrowIfCancellationRequested();
            hasCancelled |= (long)(await RunAsync("SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))! > 0;
        }

        return hasCancelled;
    }

    /// <summary>Starts pgbouncer in transaction mode. It resets the session after each transaction, as if the next one got another connection.</summary>
    /// <returns>Its connection string.</returns>
    public async Task<string> StartPoolerAsync()
    {
        string settings = Path.Combine(_folder, "pgbouncer.ini");
        await File.WriteAllTextAsync(settings, $"""
            [databases]
            postgres = host='{_folder.Replace("'", "''", StringComparison.Ordinal)}' user=tests
            [pgbouncer]
            listen_port = 6432
            unix_socket_dir = {_folder}
            auth_type = any
            pool_mode = transaction
            server_reset_query_always = 1
            log_connections = 0
            log_disconnections = 0
            """);
        _pooler = Process.Start(new ProcessStartInfo(Pooler, Environment.IsPrivilegedProcess ? ["-u", "postgres", settings] : [settings]) { RedirectStandardError = true })!;
        while (await _pooler.StandardError.ReadLineAsync() is { } line)
        {
            if (line.Contains("process up", StringComparison.Ordinal))
            {
                return $"{Connection};Port=6432;No Reset On Close=true";
            }
        }

        throw new InvalidOperationException("pgbouncer did not start");
    }

    public void Dispose()
    {
        _pooler?.Kill();
        _pooler?.Dispose();
        RunScript("stop", _folder);
    }

    private static string RunScript(params string[] arguments)
    {
        using Process script = Process.Start(new ProcessStartInfo(Script!, arguments) { RedirectStandardOutput = true, WorkingDirectory = "/" })!;
        string output = script.StandardOutput.ReadLine() ?? "";
        script.WaitForExit();
        Assert.Equal(0, script.ExitCode);
        return output;
    }
}

[AttributeUsage(AttributeTargets.Method)]
internal sealed class OwnPostgresFactAttribute : FactAttribute
{
    public OwnPostgresFactAttribute(bool needsPooler = false) => Skip = needsPooler ? OwnPostgres.PoolerObstacle : OwnPostgres.Obstacle;
}
