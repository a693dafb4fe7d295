using System.Buffers.Text;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// One run of work that may be repeated under the same name: an HTTP request with a key, the handling of an event, or
/// an attempt at a call. Its calls and transactions get their keys from it. Thread-safe.
/// See docs/design/automatic-keys.md.
/// </summary>
internal class KeyScope : IDisposable
{
    private const int HashBytes = 15;

    // A task that the run has left behind still belongs to it. A loop that it has merely started must not for ever.
    private const long AfterlifeMs = 60_000;

    private static readonly AsyncLocal<Visit?> Ambient = new();

    private readonly string _name;
    private readonly Turns _turns = new();
    private Dictionary<(EntityCaller Cluster, string Name), KeyedRun>? _runs;
    private ImmutableHashSet<Reader> _readers = [];
    private long _expiresAtMs = long.MaxValue;

    /// <summary>The scope lasts until the calling async method returns.</summary>
    public KeyScope(string name)
    {
        _name = name;
        Ambient.Value = new Visit(this, Expires: true);
    }

    /// <summary>Null outside such work.</summary>
    public static KeyScope? Current => Ambient.Value is var (scope, expires)
        && !(expires && Environment.TickCount64 >= Volatile.Read(ref scope._expiresAtMs))
            ? scope
            : null;

    /// <summary>
    /// The checkpoint that the run has last read or saved. A repeat skips what came before it, so each checkpoint has
    /// keys of its own.
    /// </summary>
    public ByteString Checkpoint { get; set; } = ByteString.Empty;

    /// <summary>Whether a repeat also gets the first replies to the steps that have changed nothing.</summary>
    protected virtual bool KeepsAllReplies => false;

    /// <summary>Whether the run has read anything that a repeat reads anew.</summary>
    protected bool HasRead => !_readers.IsEmpty;

    private byte Kind => KeepsAllReplies ? AutomaticReceipts.OfRequest : AutomaticReceipts.OfWork;

    /// <summary>Begins the scope of an attempt at a call, unless the running code is in it already.</summary>
    public static KeyScope? OfCall(string idempotencyKey)
    {
        string name = $"call {idempotencyKey}";
        return Current?._name == name ? null : new KeyScope(name);
    }

    /// <summary>
    /// Enters the scope for one call that was queued in it, however long ago. Null leaves any scope.
    /// </summary>
    public static void Resume(KeyScope? scope) =>
        Ambient.Value = scope is null ? null : new Visit(scope, Expires: false);

    public static ByteString Hash(params ReadOnlySpan<string> parts)
    {
        var text = new StringBuilder();
        foreach (string part in parts)
        {
            text.Append(part.Length).Append(':').Append(part);
        }

        return ByteString.CopyFrom(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())), 0, HashBytes);
    }

    /// <summary>Runs before each call or transaction, also one with a key of its own.</summary>
    public virtual Task PrepareAsync(EntityClient entities) => Task.CompletedTask;

    /// <summary>Makes a call or a transaction once, in all runs of this work together.</summary>
    public async Task<T> RunAsync<T>(EntityClient entities, Func<KeyedRun, KeyUse, Task<T>> step)
    {
        (string caller, ByteString request, ByteString body) = Identify();
        ByteString checkpoint = Checkpoint;
        Task<T> running;

        // The steps begin in the order in which the code has started them.
        using (await _turns.TakeAsync().ConfigureAwait(false))
        {
            await PrepareAsync(entities).ConfigureAwait(false);
            KeyedRun run = await RunOfAsync(entities, checkpoint, caller).ConfigureAwait(false);
            running = step(run, new KeyUse { Request = request, Body = body });
        }

        return await running.ConfigureAwait(false);
    }

    /// <summary>Call it for each read of states, items or events.</summary>
    public void NoteRead(EntityClient entities)
    {
        if (KeepsAllReplies)
        {
            var reader = new Reader(entities, RequestValues.Current);
            ImmutableInterlocked.Update(ref _readers, static (all, one) => all.Add(one), reader);
        }
    }

    public virtual void Dispose() => Volatile.Write(ref _expiresAtMs, Environment.TickCount64 + AfterlifeMs);

    /// <summary>Returns whose key it is, and the fields of <see cref="KeyUse"/> that a repeat must share.</summary>
    protected virtual (string Caller, ByteString Request, ByteString Body) Identify() =>
        ("", ByteString.Empty, ByteString.Empty);

    /// <exception cref="EntityException">Another run has made a change that this one has not repeated.</exception>
    protected async Task RequireNoMissedChangeAsync()
    {
        string caller = Identify().Caller;
        foreach (Reader reader in _readers)
        {
            KeyedRun run;
            using (RequestValues.Replace(reader.Values))
            using (await _turns.TakeAsync().ConfigureAwait(false))
            {
                run = await RunOfAsync(reader.Entities, Checkpoint, caller).ConfigureAwait(false);
            }

            await run.RequireNoMissedChangeAsync(new StepLimits(reader.Entities.Timeout, CancellationToken.None))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Only the holder of the turn may call it.</summary>
    private async ValueTask<KeyedRun> RunOfAsync(EntityClient entities, ByteString checkpoint, string caller)
    {
        string tenant = await entities.Rules.FindTenantAsync().ConfigureAwait(false) ?? "";
        ByteString hash = Hash(_name, checkpoint.ToBase64(), caller, tenant);
        string name = $"{(char)Kind}{Base64Url.EncodeToString(hash.Span)}";
        _runs ??= [];
        return _runs.GetValueOrDefault((entities.Caller, name))
            ?? (_runs[(entities.Caller, name)] = new KeyedRun(entities.Caller, name));
    }

    private sealed record Visit(KeyScope Scope, bool Expires);

    private readonly record struct Reader(EntityClient Entities, ImmutableSortedDictionary<string, string>? Values);
}
