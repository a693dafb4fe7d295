using System.Buffers;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>
/// The quick way with states that are only data: it copies and compares objects where the general way decodes and encodes them. A sample of its
/// results is checked against that way, and one difference ends its use. Thread-safe. See docs/design/call-path.md.
/// </summary>
public abstract class StateGraph(StoredCodec codec)
{
    private const int FirstChecks = 16;
    private const int CheckEvery = 1024;
    private const int MaxExpectedObjects = 1024;

    // Of the last copy. Threads may race for it, since it is only a guess at the next one.
    private int _lastObjects;
    private long _copies;
    private long _reads;
    private long _writes;
    private volatile bool _isDistrusted;

    /// <summary>Whether a check has found a difference, which is a fault of ours.</summary>
    public bool IsDistrusted => _isDistrusted;

    /// <summary>Null if the type needs the general way.</summary>
    internal static StateGraph? For(StoredCodec codec) =>
        RuntimeFeature.IsDynamicCodeSupported && new GraphCompiler(codec.Types).Compile(codec.Type, codec.Root) is { } root
            ? (StateGraph)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(codec.Type), codec, root)!
            : null;

    /// <summary>Returns the kept form of stored JSON. Null unless this build would write it again the same, apart from its escapes.</summary>
    public object? TryRead(ReadOnlySpan<byte> json) => TryReadAndWrite(json)?.Kept;

    /// <summary>Returns stored JSON in its escaped spelling; null where <see cref="TryRead"/> does.</summary>
    public ByteString? TryRewrite(ReadOnlySpan<byte> json) => TryReadAndWrite(json)?.Written;

    private (object Kept, ByteString Written)? TryReadAndWrite(ReadOnlySpan<byte> json)
    {
        var walk = new GraphWalk();
        if (_isDistrusted || TryParse(json, walk) is not { } parsed)
        {
            return null;
        }

        // This finds the values that need the general way.
        object kept = Keep(parsed, before: null, walk);
        if (walk.HasFailed || TryWrite(kept) is not { } written || !JsonEscapes.AreSame(json, written.Span))
        {
            return null;
        }

        _isDistrusted = _isDistrusted || (IsSampled(ref _reads) && !IsFaithful(written, kept, parsed));
        return _isDistrusted ? null : (kept, written);
    }

    /// <summary>Whether the code of a handler proves that it may get kept objects themselves.</summary>
    /// <inheritdoc cref="WriteSearch.OnlyReads" path="/param"/>
    public bool IsOnlyReadBy(
        Type owner, MethodInfo handler, StoredCodec request, StoredCodec reply, Func<MethodBase, bool> isHarmless) =>
        (GraphCompiler.PartsOf(codec), GraphCompiler.PartsOf(request), GraphCompiler.PartsOf(reply))
            is ({ } ofState, { } ofRequest, not null)
        && WriteSearch.OnlyReads(owner, handler, [.. ofState, .. ofRequest], isHarmless);

    /// <summary>False if the state must be decoded.</summary>
    /// <param name="json">Gives the stored bytes of <paramref name="kept"/>.</param>
    public bool Trusts(object kept, Func<ByteString> json)
    {
        _isDistrusted = _isDistrusted
            || (IsSampled(ref _copies) && !JsonEscapes.AreSame((TryWrite(kept) ?? ByteString.Empty).Span, json().Span));
        return !_isDistrusted;
    }

    /// <summary>Returns a state for a handler; null if it must be decoded.</summary>
    /// <param name="json">Gives the stored bytes of <paramref name="kept"/>.</param>
    public object? TryCopy(object kept, Func<ByteString> json, out GraphWalk objects)
    {
        objects = new GraphWalk(_lastObjects);
        object? copy = Trusts(kept, json) ? Copy(kept, objects) : null;
        _lastObjects = Math.Min(objects.Count, MaxExpectedObjects);
        return copy;
    }

    /// <summary>Returns the kept form of a state, which is <paramref name="before"/> if they are equal. Null if it needs the general way.</summary>
    /// <param name="objects">The objects that the state had when it was handed out, if it was; then those that it has now.</param>
    public object? TryKeep(object working, object? before, ref GraphWalk? objects)
    {
        if (_isDistrusted)
        {
            return null;
        }

        GraphWalk? earlier = objects;
        objects = new GraphWalk(earlier?.Count ?? 0);
        object kept = Keep(working, before, objects);
        return objects.HasFailed || objects.HasRepeats(earlier) ? null : kept;
    }

    /// <summary>Returns the bytes to store for a changed state; null if it needs the general way.</summary>
    public ByteString? TryWriteChecked(object kept, object working)
    {
        ByteString? json = TryWrite(kept);
        _isDistrusted = _isDistrusted || (json is not null && IsSampled(ref _writes) && !IsFaithful(json, kept, working));
        return _isDistrusted ? null : json;
    }

    /// <summary>Null if a converter refuses a value. The general way then says why.</summary>
    public ByteString? TryWrite(object kept)
    {
        using var json = ScratchBuffer.Rent();
        var walk = new GraphWalk();
        try
        {
            Utf8JsonWriter writer = json.UncheckedWriter();
            Write(writer, kept, walk);
            writer.Flush();
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException or NotSupportedException)
        {
            return null;
        }

        if (walk.IsExtended)
        {
            json.Write(new JsonTrailer(JsonForm.Fields, StringOrder: 0).ToBytes());
        }

        return ByteString.CopyFrom(json.WrittenSpan);
    }

    protected abstract object Copy(object kept, GraphWalk walk);

    protected abstract object Keep(object working, object? before, GraphWalk walk);

    private protected abstract object? Read(ref Utf8JsonReader reader, GraphWalk walk);

    protected abstract void Write(Utf8JsonWriter writer, object kept, GraphWalk walk);

    private static bool IsSampled(ref long count) =>
        Interlocked.Increment(ref count) is var number && (number <= FirstChecks || number % CheckEvery == 0);

    private object? TryParse(ReadOnlySpan<byte> json, GraphWalk walk)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            return reader.Read() && Read(ref reader, walk) is { } parsed && !walk.HasFailed ? parsed : null;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The general way says what is wrong.
            return null;
        }
    }

    private bool IsFaithful(ByteString json, object kept, object working)
    {
        try
        {
            return new StoredDocument(codec, working).Verify() == json && Keep(codec.Decode(json.Span)!, kept, new GraphWalk()) == kept;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The caller refuses such a state anyway.
            return fault is CodecException { Failure: CodecFailure.TooLarge };
        }
    }

    private sealed class Typed<T>(StoredCodec codec, Graph<T> root) : StateGraph(codec)
        where T : class
    {
        protected override object Copy(object kept, GraphWalk walk) => root.Copy((T)kept, walk);

        protected override object Keep(object working, object? before, GraphWalk walk)
        {
            var kept = (T)before!;
            root.Keep((T)working, ref kept, walk);
            return kept;
        }

        private protected override object? Read(ref Utf8JsonReader reader, GraphWalk walk) => root.Read(ref reader, walk);

        protected override void Write(Utf8JsonWriter writer, object kept, GraphWalk walk) => root.Write(writer, (T)kept, walk);
    }
}
