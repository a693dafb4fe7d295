namespace ActorPhysics.Client.Streams;

/// <summary>Paces one reader. A live reader outlasts outages once it has had an answer; before that, a failure more likely means a wrong address.</summary>
internal sealed class Poller(ActorPhysicsClient client, bool isLive)
{
    private const int ShortestPauseMs = 4;
    private const int LongestPauseMs = 100;

    private int _pauseMs = ShortestPauseMs;
    private bool _wasAnswered;

    public async Task<T> AskAsync<T>(Func<Task<T>> read, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                T answer = await read().ConfigureAwait(false);
                _wasAnswered = true;
                return answer;
            }
            catch (RequestException failure) when (isLive && _wasAnswered && failure is RequestTimedOutException or OverloadedException)
            {
                await PauseAsync(hadNews: false, cancellation).ConfigureAwait(false);
            }
        }
    }

    public Task PauseAsync(bool hadNews, CancellationToken cancellation)
    {
        _pauseMs = hadNews ? ShortestPauseMs : Math.Min(_pauseMs * 2, LongestPauseMs);
        return client.GetCore().Runtime.DelayAsync(TimeSpan.FromMilliseconds(_pauseMs), client.Options.Clock, cancellation);
    }
}
