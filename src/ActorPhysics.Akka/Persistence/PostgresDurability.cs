using System.Data;
using System.Data.Common;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Machines.Stores;
using Akka.Event;
using LinqToDB;
using LinqToDB.Common;
using LinqToDB.Interceptors;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Hooks into the connections of Akka.Persistence.Sql, which opens one for each transaction. It runs the <see cref="RollbackCheck"/> inside every write, fails a write
/// whose COMMIT did not wait for the standby, and replaces pooled connections that have died.
/// </summary>
internal sealed class PostgresDurability(RollbackCheck check, ILoggingAdapter log)
{
    private readonly ConditionalWeakTable<IDataContext, Notices> _writes = [];
    private int _hasWarned;

    /// <summary>LINQ to DB gives an interceptor one role, whatever it implements.</summary>
    public DataOptions AddTo(DataOptions options) => options.UseInterceptors(new AfterOpening(check), new BeforeWriting(this), new AfterClosing(this));

    private Task BeginWriteAsync(IDataContext context, DbCommand command, CancellationToken cancellation)
    {
        var notices = new Notices();
        if (!_writes.TryAdd(context, notices))
        {
            return Task.CompletedTask;
        }

        if (!notices.TryListenTo(command.Connection!) && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            log.Warning("{0} hides PostgreSQL's warnings, so a COMMIT that is cancelled while it waits for the standby goes unnoticed", command.Connection!.GetType());
        }

        return check.RunAsync(command.Connection!, command.Transaction, cancellation);
    }

    private void EndWrite(IDataContext context)
    {
        if (_writes.TryGetValue(context, out Notices? notices) && _writes.Remove(context) && notices.HasCancelledWait)
        {
            throw new IOException(PostgresSync.CancelledWait);
        }
    }

    private sealed class AfterOpening(RollbackCheck check) : ConnectionInterceptor
    {
        // The default size of Npgsql's pool.
        private const int MaxDeadConnections = 100;

        public override async Task ConnectionOpenedAsync(ConnectionEventData eventData, DbConnection connection, CancellationToken cancellationToken)
        {
            for (int dead = 0; ; dead++)
            {
                try
                {
                    await check.RunAsync(connection, transaction: null, cancellationToken).ConfigureAwait(false);
                    return;
                }
                catch (DbException) when (connection.State != ConnectionState.Open && dead < MaxDeadConnections)
                {
                    // No transaction has begun yet. While the server is down, opening throws.
                    await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
                }
            }
        }
    }

    private sealed class BeforeWriting(PostgresDurability owner) : CommandInterceptor
    {
        public override async Task<Option<int>> ExecuteNonQueryAsync(CommandEventData eventData, DbCommand command, Option<int> result, CancellationToken cancellationToken)
        {
            await owner.BeginWriteAsync(eventData.DataConnection, command, cancellationToken).ConfigureAwait(false);
            return result;
        }

        public override async Task<Option<object?>> ExecuteScalarAsync(CommandEventData eventData, DbCommand command, Option<object?> result, CancellationToken cancellationToken)
        {
            await owner.BeginWriteAsync(eventData.DataConnection, command, cancellationToken).ConfigureAwait(false);
            return result;
        }
    }

    /// <summary>The only hook after the COMMIT. The plugin reports a write only when it has disposed of the connection.</summary>
    private sealed class AfterClosing(PostgresDurability owner) : DataContextInterceptor
    {
        public override void OnClosed(DataContextEventData eventData) => owner.EndWrite(eventData.Context);

        public override Task OnClosedAsync(DataContextEventData eventData)
        {
            owner.EndWrite(eventData.Context);
            return Task.CompletedTask;
        }
    }

    /// <summary>Uses reflection, because only the application references Npgsql.</summary>
    private sealed class Notices
    {
        public bool HasCancelledWait { get; private set; }

        public bool TryListenTo(DbConnection connection)
        {
            EventInfo? notice = connection.GetType().GetEvent("Notice");
            notice?.AddEventHandler(connection, Delegate.CreateDelegate(notice.EventHandlerType!, this, new EventHandler(OnNotice).Method));
            return notice is not null;
        }

        private static object? Property(object? of, string name) => of?.GetType().GetProperty(name)?.GetValue(of);

        private void OnNotice(object? sender, EventArgs notice) => HasCancelledWait |= PostgresSync.IsCancelledWait(Property(Property(notice, "Notice"), "Routine") as string);
    }
}
