using System.Buffers.Text;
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

    private static readonly AsyncLocal<KeyScope?> Ambient = new();

    private readonly string _name;
    private readonly Turns _turns = new();
    private Dictionary<(EntityCaller Cluster, string Name), KeyedRun>? _runs;
    private long _expiresAtMs = long.MaxValue;

    /// <summary>The scope lasts until the calling async method returns.</summary>
    public KeyScope(string name)
    {
        _name = name;
        Ambient.Value = this;
    }

    /// <summary>Null outside such work.</summary>
    public static KeyScope? Current =>
        Ambient.Value is { } scope && Environment.TickCount64 < Volatile.Read(ref scope._expiresAtMs) ? scope : null;

    /// <summary>
    /// The checkpoint that the run has last read or saved. A repeat skips what came before it, so each checkpoint has
    /// keys of its own.
    /// </summary>
    public ByteString Checkpoint { get; set; } = ByteString.Empty;

    /// <summary>Whether a repeat also gets the first replies to the steps that have changed nothing.</summary>
    protected virtual bool KeepsAllReplies => false;

    private byte Kind => KeepsAllReplies ? AutomaticReceipts.OfRequest : AutomaticReceipts.OfWork;

    /// <summary>Begins the scope of an attempt at a call, unless the running code is in it already.</summary>
    public static KeyScope? OfCall(string idempotencyKey)
    {
        string name = $"call {idempotencyKey}";
        return Current?._name == name ? null : new KeyScope(name);
    }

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
        string checkpoint = Checkpoint.ToBase64();
        Task<T> running;

        // The steps begin in the order in which the code has started them.
        using (await _turns.TakeAsync().ConfigureAwait(false))
        {
            await PrepareAsync(entities).ConfigureAwait(false);
            string tenant = await entities.Rules.FindTenantAsync().ConfigureAwait(false) ?? "";
            string name = $"{(char)Kind}{Base64Url.EncodeToString(Hash(_name, checkpoint, caller, tenant).Span)}";
            _runs ??= [];
            if (!_runs.TryGetValue((entities.Caller, name), out KeyedRun? run))
            {
                _runs[(entities.Caller, name)] = run = new KeyedRun(entities.Caller, name);
            }

            running = step(run, new KeyUse { Request = request, Body = body });
        }

        return await running.ConfigureAwait(false);
    }

    public virtual void Dispose() => Volatile.Write(ref _expiresAtMs, Environment.TickCount64 + AfterlifeMs);

    /// <summary>Returns whose key it is, and the fields of <see cref="KeyUse"/> that a repeat must share.</summary>
    protected virtual (string Caller, ByteString Request, ByteString Body) Identify() =>
        ("", ByteString.Empty, ByteString.Empty);
}
