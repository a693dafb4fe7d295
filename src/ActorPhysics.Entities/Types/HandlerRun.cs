using System.Runtime.ExceptionServices;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Transactions;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Types;

/// <summary>Creates an entity, runs one handler on it in a <see cref="Flow"/>, and disposes of it.</summary>
internal sealed class HandlerRun(
    ObjectFactory create, bool needsServices, Handler handler, object request, HandlerContext context, HandlerServices services)
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private const string OutsideHandler = "An entity can be used only in a handler: not in its constructor, nor after the handler has returned. "
        + "Await every task, and use foreach in place of ForEach(async ...).";

    private static readonly Lazy<bool> SurvivesLateUse = new(TrySurviveLateUse);

    private readonly Flow _flow = services.Flow ?? new Flow(services.Flows, ByteString.CopyFromUtf8(context.Id));
    private ByteString _reply = ByteString.Empty;
    private volatile bool _hasReturned;

    public static TimeoutException TimedOut() => new($"The handler did not return within {Limit.TotalSeconds} s.");

    public static TimeoutException StillBlocked() => new("An earlier run of the handler did not return in time, and still blocks its thread.");

    /// <summary>Admits the calling thread to the entity.</summary>
    /// <param name="run">Null while the entity's constructor runs.</param>
    public static HandlerContext Enter(HandlerRun? run) => run?.Enter() ?? throw new InvalidOperationException(OutsideHandler);

    /// <summary>Returns the reply's JSON, or throws what the handler or its stray work threw.</summary>
    public async ValueTask<ByteString> InvokeAsync()
    {
        _flow.Start(RunAsync);
        try
        {
            await _flow.WaitAsync().ConfigureAwait(false);
            await (_flow.Transaction?.RequireAwaitedAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            return _reply;
        }
        finally
        {
            await (_flow.Transaction?.EndInnerAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the transaction of the handler's calls to other entities. Call it after <see cref="Enter()"/>.
    /// </summary>
    public EntityTransaction OpenTransaction()
    {
        if (services.Enclosing is { } enclosing)
        {
            return _flow.Transaction ?? (_flow.HasUncheckedRead
                ? throw new InvalidOperationException(
                    "This handler has read through an EntityClient, and what it has read could change before its calls "
                    + "commit. Read through this.States instead.")
                : enclosing.Open().BeginInner(_flow, new RunningState(_flow, context)));
        }

        // A local read so leaves the call to the leader.
        _flow.HasUsedClient = true;
        throw new InvalidOperationException(services.Entities is null
            ? "An EntityTester has only one entity. Test a handler that calls others on a test cluster."
            : "This handler calls other entities, which it cannot do in a front end's transaction. Call it directly.");
    }

    /// <summary>
    /// Nothing else catches our refusal in the callback of a thread or a <see cref="Timer"/>. A process has one such handler, so we ask for it only
    /// once the mistake has happened, when the application has had its chance.
    /// </summary>
    private static bool TrySurviveLateUse()
    {
        try
        {
            ExceptionHandling.SetUnhandledExceptionHandler(
                static fault => fault.GetBaseException() is InvalidOperationException { Message: OutsideHandler or Flow.GivenUpMessage });
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    private HandlerContext Enter()
    {
        _flow.BorrowTurn();
        if (!_hasReturned && !_flow.HasEnded)
        {
            return context;
        }

        _ = SurvivesLateUse.Value;
        if (_flow.WasGivenUp)
        {
            throw new InvalidOperationException(Flow.GivenUpMessage);
        }

        // The exception that is thrown may vanish in a task that nobody awaits.
        _flow.Fail(ExceptionDispatchInfo.SetCurrentStackTrace(new InvalidOperationException(OutsideHandler)));
        throw new InvalidOperationException(OutsideHandler);
    }

    private async ValueTask HandleAsync(Entity entity)
    {
        // A filter may have looked up permissions.
        _flow.HasUncheckedRead = false;
        _reply = await (context.Process?.HandleAsync(entity, handler, request) ?? handler.InvokeAsync(entity, request))
            .ConfigureAwait(true);
    }

    private ValueTask FilterAsync(IEntityFilter[] filters, Entity entity)
    {
        _flow.Filters = filters;
        bool isFromClient = services.Cause == HandlerCause.Client;
        var invocation = new EntityInvocation(context.Type.Name, context.Id, request, isFromClient)
        {
            IsSharedByTenants = context.Type.Rules.IsSharedByTenants,
        };
        return new FilterChain(filters, invocation, () => HandleAsync(entity)).RunAsync();
    }

    private async ValueTask RunAsync()
    {
        AsyncServiceScope? scope = needsServices || services.HasFilters ? services.GetService<IServiceScopeFactory>()?.CreateAsyncScope() : null;
        Entity? entity = null;
        IEntityFilter[] filters;
        try
        {
            using (_flow.Detach())
            {
                entity = (Entity)create(scope is { } scoped ? services with { Application = scoped.ServiceProvider } : services, arguments: null);
                bool isFiltered = services.HasFilters && entity is not ScheduleEntity;
                filters = isFiltered ? [.. (scope?.ServiceProvider ?? services).GetServices<IEntityFilter>()] : [];
            }

            entity.CurrentRun = this;
            await (filters is [] ? HandleAsync(entity) : FilterAsync(filters, entity)).ConfigureAwait(true);
        }
        finally
        {
            _hasReturned = true;
            (entity as IDisposable)?.Dispose();
            await (scope?.DisposeAsync() ?? default).ConfigureAwait(true);
        }
    }
}
