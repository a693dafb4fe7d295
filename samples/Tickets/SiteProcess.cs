using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace ActorPhysics.Samples.Tickets;

/// <summary>Runs a <see cref="Site"/> as a child process and sends it requests.</summary>
internal sealed class SiteProcess : IDisposable
{
    private readonly ConcurrentDictionary<int, TaskCompletionSource<SiteReply>> _pending = [];
    private readonly Process _process;
    private readonly TextWriter _requests;
    private readonly Task _reading;
    private readonly CancellationToken _cancellation;
    private int _lastNumber;

    public SiteProcess(SiteSettings settings, CancellationToken cancellation)
    {
        (Settings, _cancellation) = (settings, cancellation);
        string program = Environment.ProcessPath!;
        string[] assembly = Path.GetFileNameWithoutExtension(program) == "dotnet" ? [typeof(Site).Assembly.Location] : [];
        _process = Process.Start(new ProcessStartInfo(program, [.. assembly, "site", JsonSerializer.Serialize(settings)])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        _requests = TextWriter.Synchronized(_process.StandardInput);
        _reading = ReadRepliesAsync();
    }

    public SiteSettings Settings { get; }

    /// <summary>Repeats the request until it is answered.</summary>
    /// <exception cref="IOException">The process has ended.</exception>
    public async Task<T> AskAsync<T>(Verb verb, string order = "", int[]? nodes = null)
    {
        while (true)
        {
            var request = new SiteRequest(Interlocked.Increment(ref _lastNumber), verb, order, nodes ?? []);
            Task<SiteReply> answer = (_pending[request.Number] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            _requests.WriteLine(JsonSerializer.Serialize(request));
            await Task.WhenAny(answer, _reading).WaitAsync(_cancellation);
            SiteReply reply = answer.IsCompleted ? await answer : throw new IOException($"Site {Settings.Node} has ended.");
            if (!reply.MayRetry)
            {
                return reply.Result is JsonElement result ? result.Deserialize<T>()! : throw new InvalidOperationException($"Site {Settings.Node}: {reply.Error}");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), _cancellation);
        }
    }

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public void Kill() => _process.Kill();

    public void Dispose()
    {
        Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private async Task ReadRepliesAsync()
    {
        while (await _process.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line)
        {
            SiteReply reply = JsonSerializer.Deserialize<SiteReply>(line)!;
            if (_pending.TryRemove(reply.Number, out TaskCompletionSource<SiteReply>? waiting))
            {
                waiting.SetResult(reply);
            }
        }
    }
}
