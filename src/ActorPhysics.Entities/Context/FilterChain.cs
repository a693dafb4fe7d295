using System.Runtime.ExceptionServices;

namespace ActorPhysics.Entities.Context;

/// <summary>Runs one handler inside its filters. No filter can make a call succeed whose handler has not.</summary>
internal sealed class FilterChain(IEntityFilter[] filters, EntityInvocation invocation, Func<ValueTask> handler)
{
    private int _entered;
    private bool _hasHandled;
    private bool _hasHandlerFailed;
    private ExceptionDispatchInfo? _fault;

    public async ValueTask RunAsync()
    {
        await EnterAsync(0).ConfigureAwait(true);
        _fault?.Throw();
        if (!_hasHandled)
        {
            throw new InvalidOperationException("A filter returned without awaiting the handler. To turn a call away, throw a RefusedException.");
        }
    }

    private async ValueTask EnterAsync(int place)
    {
        try
        {
            if (place != _entered++)
            {
                throw new InvalidOperationException("A filter ran the handler twice.");
            }

            await (place < filters.Length ? filters[place].InvokeAsync(invocation, () => EnterAsync(place + 1)) : handler()).ConfigureAwait(true);
            _hasHandled |= place == filters.Length;
        }
        catch (Exception fault)
        {
            // A filter may translate the handler's exception into a refusal, which is then still the entity's.
            _hasHandlerFailed |= place == filters.Length;
            if (fault is RefusedException refusal)
            {
                refusal.IsFromFilter = !_hasHandlerFailed;
            }

            _fault = ExceptionDispatchInfo.Capture(fault);
            throw;
        }
    }
}
