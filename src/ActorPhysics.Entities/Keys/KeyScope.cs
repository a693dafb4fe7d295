using System.Buffers.Text;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// One run of work that may be repeated under the same name: an HTTP request with a key, the handling of an event, or
/// an attempt at a call. Its calls and transactions get their keys from it. Thread-safe.
/// See docs/design/automatic-keys.md.
/// </summary>
internal partial class KeyScope : IDisposable
{
    private const int HashBytes = 15;

    // A task that the run has left behind still belongs to it. A loop that it has merely started must not for ever.
    private const long AfterlifeMs = 60_000;

    private static readonly AsyncLocal<Visit?> Ambient = new();

    private readonly string _name;
    private readonly Turns _turns = new();
    private Dictionary<(EntityCaller Cluster, string Name), KeyedRun>? _runs;
    private ImmutableDictionary<(EntityCaller, ImmutableSortedDictionary<string, string>?), EntityClient> _readers = [];
    private long _expiresAtMs = long.MaxValue;

    /// <summary>The scope lasts until the calling async method returns.</summary>
    public KeyScope(string name)
    {
        _name = Subject = name;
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

    /// <summary>Names the work for the log.</summary>
    public string Subject { get; init; }

    /// <summary>Whether a repeat also gets the first replies to the steps that have changed nothing.</summary>
    protected virtual bool KeepsAllReplies => false;

    /// <summary>Whether the run has read anything that a repeat reads anew.</summary>
    protected bool HasRead => !_readers.IsEmpty;

    private byte Kind => KeepsAllReplies ? AutomaticReceipts.OfRequest : AutomaticReceipts.OfWork;

    /// <summary>Runs an attempt at a call in its scope, unless the running code is in it already.</summary>
    public static async Task<DeliveryResult> AttemptAsync(string idempotencyKey, Func<Task<DeliveryResult>> attempt)
    {
        string name = $"call {idempotencyKey}";
        using KeyScope? scope = Current?._name == name ? null : new KeyScope(name);
        DeliveryResult result = await attempt().ConfigureAwait(false);
        if (scope is not null && result.Outcome == DeliveryOutcome.Delivered)
        {
            await scope.ReportMissedChangeAsync().ConfigureAwait(false);
        }

        return scope is not null && result.Outcome == DeliveryOutcome.Refused
            && await scope.MissesChangeAsync(closesKey: false).ConfigureAwait(false)
                ? DeliveryResult.InDoubt(result.Reason)
                : result;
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

    /// <summary>Runs before a call or transaction that has a key of its own.</summary>
    /// <param name="target">The entity, or nothing for a transaction.</param>
    public async Task NoteOwnKeyAsync(EntityClient entities, ByteString target, string key, StepLimits limits)
    {
        await PrepareAsync(entities).ConfigureAwait(false);
        if (HasRead && await TryFindRunAsync(entities).ConfigureAwait(false) is var (run, use))
        {
            await run.NoteOwnKeyAsync(use, Hash(target.ToBase64(), key), limits).ConfigureAwait(false);
        }
    }

    /// <summary>Makes a call or a transaction once, in all runs of this work together.</summary>
    public async Task<T> RunAsync<T>(EntityClient entities, Func<KeyedRun, KeyUse, Task<T>> step)
    {
        (string caller, ByteString request, ByteString body) = Identify();
        ByteString checkpoint = Checkpoint;
        Task<T> running;
        if (!KeepsAllReplies)
        {
            // Its calls that change nothing are made anew.
            NoteRead(entities);
        }

        // The steps begin in the order in which the code has started them.
        using (await _turns.TakeAsync().ConfigureAwait(false))
        {
            await PrepareAsync(entities).ConfigureAwait(false);
            KeyedRun run = await RunOfAsync(entities, checkpoint, caller).ConfigureAwait(false);
            running = step(run, new KeyUse { Request = request, Body = body });
        }

        return await running.ConfigureAwait(false);
    }

    /// <summary>Call it for each read that a repeat makes anew.</summary>
    public void NoteRead(EntityClient entities)
    {
        var reader = (entities.Caller, RequestValues.Current);
        ImmutableInterlocked.TryAdd(ref _readers, reader, entities);
    }

    /// <summary>
    /// For a run that has succeeded. It may have found its work done, or have given up half of it. Only a person can
    /// tell, so this neither fails the run nor passes over it.
    /// </summary>
    public async Task ReportMissedChangeAsync()
    {
        try
        {
            if (await FindMissedChangeAsync(closesKey: false).ConfigureAwait(false) is var (entities, change)
                && entities.Services.Flows.Logger is { } logger)
            {
                LogMissedChange(logger, Subject, change);
            }
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException)
        {
            // A failure would repeat work that has ended.
        }
    }

    public virtual void Dispose() => Volatile.Write(ref _expiresAtMs, Environment.TickCount64 + AfterlifeMs);

    /// <summary>Returns whose key it is, and the fields of <see cref="KeyUse"/> that a repeat must share.</summary>
    protected virtual (string Caller, ByteString Request, ByteString Body) Identify() =>
        ("", ByteString.Empty, ByteString.Empty);

    /// <summary>Runs before each call or transaction.</summary>
    protected virtual Task PrepareAsync(EntityClient entities) => Task.CompletedTask;

    /// <summary>For a run that refuses, perhaps because it has read what another run has changed.</summary>
    /// <param name="closesKey">Whether the refusal, if it stands, also holds for all other runs.</param>
    protected async Task<bool> MissesChangeAsync(bool closesKey) =>
        await FindMissedChangeAsync(closesKey).ConfigureAwait(false) is not null;

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "An earlier run of {Work} {Change}, and the repeat has ended without that step. That is harmless "
            + "unless the earlier run broke off before its last step. "
            + "Put a check and its changes into one transaction")]
    private static partial void LogMissedChange(ILogger logger, string work, string change);

    private async Task<(EntityClient Entities, string Change)?> FindMissedChangeAsync(bool closesKey)
    {
        foreach (var ((_, values), entities) in _readers)
        {
            using RequestValues.Scope entered = RequestValues.Replace(values);
            var limits = new StepLimits(entities.Timeout, CancellationToken.None);
            if (await TryFindRunAsync(entities).ConfigureAwait(false) is var (run, use)
                && await run.FindMissedChangeAsync(closesKey ? use : null, limits).ConfigureAwait(false) is { } change)
            {
                return (entities, change);
            }
        }

        return null;
    }

    /// <summary>Null if the key or the caller is unfit for automatic keys, so that no run can have made a step.</summary>
    private async Task<(KeyedRun Run, KeyUse Use)?> TryFindRunAsync(EntityClient entities)
    {
        var use = new KeyUse();
        string caller;
        try
        {
            (caller, use.Request, use.Body) = Identify();
        }
        catch (EntityException)
        {
            return null;
        }

        using (await _turns.TakeAsync().ConfigureAwait(false))
        {
            return (await RunOfAsync(entities, Checkpoint, caller).ConfigureAwait(false), use);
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
}
