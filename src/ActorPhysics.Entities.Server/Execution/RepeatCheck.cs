using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Keeps an idempotency key from leading past the filters. A repeat with other request values than the first call gets the stored reply only if the
/// filters admit it. Used on the shard's loop. See docs/design/tenants.md.
/// </summary>
internal sealed class RepeatCheck(EntityShard shard, PendingCall call, CallReply first) : UnqueuedRun<CallReply>(shard, call, call.Call.Message)
{
    protected override CallReply TimedOut => Withheld("A filter did not return in time.");

    /// <summary>Notes the call's tenant and request values in a reply that is stored under its key.</summary>
    public static void Mark(EntityRuntime runtime, PendingCall call, CallReply reply)
    {
        if (IsGuarded(runtime, call, reply))
        {
            reply.Caller = MarkOf(runtime, call);
        }
    }

    public static bool IsNeeded(EntityRuntime runtime, PendingCall call, CallReply first) =>
        IsGuarded(runtime, call, first) && !MarkOf(runtime, call).Equals(ReceiptMarks.Read(first));

    protected override async Task<CallReply> RunAsync()
    {
        try
        {
            Flow.Start(FilterAsync);
            await Flow.WaitAsync().ConfigureAwait(false);
            return IsOfOtherTenant() ? Withheld("Another tenant has used it for this entity.") : first;
        }
        catch (RefusedException refusal)
        {
            return Withheld(refusal.Message);
        }
        catch (Exception fault)
        {
            LogFailure(fault);
            return Withheld("A filter has failed.");
        }
    }

    protected override void Respond(CallReply answer) => Runtime.Replies.Respond(Pending, answer, isRecorded: true);

    private static bool IsGuarded(EntityRuntime runtime, PendingCall call, CallReply reply) =>
        runtime.Services.HasFilters && call.HasKey && call.Call.Repair is null && reply.Kind is ReplyKind.Done or ReplyKind.Refused;

    private static CallerMark MarkOf(EntityRuntime runtime, PendingCall call)
    {
        IReadOnlyDictionary<string, string> values = call.Call.Message.Context.ToValues();
        return new() { Tenant = ReceiptMarks.HashOfTenant(runtime.Caller.Tenants.TenantIn(values)), AllValues = ReceiptMarks.HashOf(values) };
    }

    /// <summary>A refusal would say that the request has not taken effect, and the first call may have been this caller's.</summary>
    private static CallReply Withheld(string reason) =>
        Outcomes.ReplyOf(new EntityException(EntityFailure.KeyReused, $"The idempotency key is in use, and this caller cannot repeat it: {reason}"));

    private bool IsOfOtherTenant() =>
        ReceiptMarks.Read(first)?.Tenant is { Length: > 0 } owner && MarkOf(Runtime, Pending).Tenant is { Length: > 0 } caller && owner != caller;

    private async ValueTask FilterAsync()
    {
        EntityType type = Admit();
        using RequestValues.Scope values = Message.Context.Enter();
        object request = type.HandlerNamed(Message.Name).Decode(Message);
        var invocation = new EntityInvocation(type.Name, type.IdOf(Pending.Call.Key), request, IsFromClient: true)
        {
            IsRepeat = true,
            IsSharedByTenants = type.Rules.IsSharedByTenants,
        };
        AsyncServiceScope scope = Runtime.Services.CreateAsyncScope();
        await using (scope.ConfigureAwait(true))
        {
            IEntityFilter[] filters;
            using (Flow.Detach())
            {
                filters = [.. scope.ServiceProvider.GetServices<IEntityFilter>()];
            }

            await new FilterChain(filters, invocation, static () => ValueTask.CompletedTask).RunAsync().ConfigureAwait(true);
        }
    }
}
