using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// Keeps an idempotency key from leading past the filters. A repeat with other request values than the first call gets the stored reply only if the
/// filters admit it. Used on the shard's loop. See docs/design/tenants.md.
/// </summary>
internal sealed class RepeatCheck(EntityShard shard, PendingCall call, CallReply first) : ITimerTarget
{
    private readonly Flow _flow = new(shard.Runtime.Services.Flows, call.Call.Key);
    private TimerHandle _timeout;
    private bool _hasEnded;

    private EntityRuntime Runtime => shard.Runtime;

    private Message Message => call.Call.Message;

    /// <summary>Notes the call's tenant and request values in a reply that is stored under its key.</summary>
    public static void Mark(EntityRuntime runtime, PendingCall call, CallReply reply)
    {
        if (IsGuarded(runtime, call, reply))
        {
            ReceiptMarks.Write(reply, MarkOf(call));
        }
    }

    public static bool IsNeeded(EntityRuntime runtime, PendingCall call, CallReply first) =>
        IsGuarded(runtime, call, first) && ReceiptMarks.Read(first) != MarkOf(call);

    public void Start()
    {
        _timeout = shard.Loop.SetTimer(shard.Loop.Now + HandlerRun.Limit, this, tag: 0);
        Runtime.RunHandlers(() => _ = RunAsync());
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        End(Withheld("A filter did not return in time."));
        Runtime.Services.Flows.Blocked.Abandon(_flow, Message, HandlerRun.TimedOut());
    }

    private static bool IsGuarded(EntityRuntime runtime, PendingCall call, CallReply reply) =>
        runtime.Services.HasFilters && call.HasKey && call.Call.Repair is null && reply.Kind is ReplyKind.Done or ReplyKind.Refused;

    private static string MarkOf(PendingCall call)
    {
        IReadOnlyDictionary<string, string> values = call.Call.Message.Context.ToValues();
        return $"{ReceiptMarks.HashOfTenant(values)} {ReceiptMarks.HashOf(values)}";
    }

    private static string TenantIn(string mark) => mark.Split(' ')[0];

    /// <summary>A refusal would say that the request has not taken effect, and the first call may have been this caller's.</summary>
    private static CallReply Withheld(string reason) =>
        Outcomes.ReplyOf(new EntityException(EntityFailure.KeyReused, $"The idempotency key is in use, and this caller cannot repeat it: {reason}"));

    private async Task RunAsync()
    {
        CallReply reply;
        try
        {
            _flow.Start(FilterAsync);
            await _flow.WaitAsync().ConfigureAwait(false);
            reply = IsOfOtherTenant() ? Withheld("Another tenant has used it for this entity.") : first;
        }
        catch (RefusedException refusal)
        {
            reply = Withheld(refusal.Message);
        }
        catch (Exception fault)
        {
            Runtime.Log.Failure(call.Call.Key, Message, fault);
            reply = Withheld("A filter has failed.");
        }

        shard.Post(() => End(reply));
    }

    private bool IsOfOtherTenant() =>
        TenantIn(ReceiptMarks.Read(first)) is { Length: > 0 } owner && TenantIn(MarkOf(call)) is { Length: > 0 } caller && owner != caller;

    private async ValueTask FilterAsync()
    {
        EntityType type = Runtime.Types.Find(call.Call.Key.Span) ?? throw Runtime.Types.Unknown($"'{call.Call.Key.ToStringUtf8()}'");
        if (Runtime.Services.Flows.Blocked.HoldsBack(call.Call.Key, Message))
        {
            throw HandlerRun.StillBlocked();
        }

        using RequestValues.Scope values = Message.Context.Enter();
        object request = type.HandlerNamed(Message.Name).Decode(Message);
        var invocation = new EntityInvocation(type.Name, type.IdOf(call.Call.Key), request, IsFromClient: true) { IsRepeat = true };
        AsyncServiceScope scope = Runtime.Services.CreateAsyncScope();
        await using (scope.ConfigureAwait(true))
        {
            IEntityFilter[] filters;
            using (_flow.Detach())
            {
                filters = [.. scope.ServiceProvider.GetServices<IEntityFilter>()];
            }

            await new FilterChain(filters, invocation, static () => ValueTask.CompletedTask).RunAsync().ConfigureAwait(true);
        }
    }

    private void End(CallReply reply)
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            shard.Loop.CancelTimer(_timeout);
            Runtime.Replies.Respond(call, reply, isRecorded: true);
        }
    }
}
