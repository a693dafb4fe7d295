namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// Numbers the calls of one HTTP request on one entity, or its transactions. They run one at a time, and none runs after one that did not match its
/// receipt. So a repeat that calls in another order is refused before anything takes effect twice. Thread-safe.
/// </summary>
internal sealed class CallSequence
{
    private readonly List<(int Number, object Request)> _unsettled = [];
    private Task _last = Task.CompletedTask;
    private int _next;
    private EntityException? _mismatch;

    public async Task<T> RunAsync<T>(object request, Func<int, Task<T>> call)
    {
        var done = new TaskCompletionSource();
        await Interlocked.Exchange(ref _last, done.Task).ConfigureAwait(false);
        try
        {
            return _mismatch is null ? await RunInTurnAsync(request, call).ConfigureAwait(false) : throw _mismatch;
        }
        finally
        {
            done.SetResult();
        }
    }

    private async Task<T> RunInTurnAsync<T>(object request, Func<int, Task<T>> call)
    {
        int number = TakeNumber(request);
        try
        {
            return await call(number).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not RefusedException)
        {
            _unsettled.Add((number, request));
            _mismatch = fault is EntityException { Failure: EntityFailure.KeyReused } reused ? reused : null;
            throw;
        }
    }

    /// <summary>An endpoint that tries a failed call again means the same call.</summary>
    private int TakeNumber(object request)
    {
        int place = _unsettled.FindIndex(each => KeyedRequest.IsSame(each.Request, request));
        if (place < 0)
        {
            return _next++;
        }

        int number = _unsettled[place].Number;
        _unsettled.RemoveAt(place);
        return number;
    }
}
