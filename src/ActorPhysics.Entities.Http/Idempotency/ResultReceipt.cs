using System.Buffers;
using System.Text.Json;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// Chooses the form in which one transaction's result goes into its receipt: the JSON that release 0.3.0 knows too, or the tagged text of
/// <see cref="StoredResults"/>. See docs/design/http-keys.md.
/// </summary>
internal sealed class ResultReceipt<T>(StoredResults results)
{
    // No JSON begins with it.
    private const char Tagged = '#';

    private static readonly Lazy<JsonCodec<T>> Json = new(() => new(PayloadOptions.ForEntities.Lenient) { AllowsNull = true });

    private (ByteString? Bytes, T Result) _last;

    /// <exception cref="EntityException">A repeat could not get this result.</exception>
    public async Task<EncodedResult> WriteAsync(T result)
    {
        // Recording a file uses up its stream.
        bool isFile = result is IFileHttpResult or FileResult or INestedHttpResult { Result: IFileHttpResult };
        ByteString bytes;
        try
        {
            string text = await results.WriteAsync(result, typeof(T)).ConfigureAwait(false);
            var rebuilt = (T)results.Read(text, typeof(T))!;
            ByteString? json = isFile || StoredResults.IsResponse(text) ? null : TryWriteJson(result);
            bytes = await ChooseAsync(text, json).ConfigureAwait(false);
            _last = (bytes, isFile ? rebuilt : result);
        }
        catch (Exception fault) when (IsAboutValue(fault))
        {
            bytes = TryWriteJson(result) ?? throw fault as EntityException ?? NotStorable(fault);
            _last = (bytes, result);
        }

        int size = SizeOf(bytes);
        return size <= StoredCodec.MaxValueBytes
            ? new EncodedResult(bytes)
            : throw new EntityException(
                EntityFailure.TooLarge, $"The result has {size} bytes as stored, and the limit is {StoredCodec.MaxValueBytes}.");
    }

    /// <summary>The request that ran the body gets the very object that it returned.</summary>
    public T Read(EncodedResult stored)
    {
        if (stored.Bytes == _last.Bytes)
        {
            return _last.Result;
        }

        try
        {
            return stored.Bytes.ToStringUtf8() is [Tagged, .. var text] ? (T)results.Read(text, typeof(T))! : ReadJson(stored.Bytes);
        }
        catch (Exception fault) when (IsAboutValue(fault))
        {
            throw new Outcomes.UnreadableReplyException(fault);
        }
    }

    /// <summary>Only a tagged text can be longer than the limit.</summary>
    private static int SizeOf(ByteString stored) =>
        stored.Length <= StoredCodec.MaxValueBytes ? stored.Length : StoredResults.SizeOf(stored.ToStringUtf8()[1..]);

    private static bool IsAboutValue(Exception fault) =>
        fault is JsonException or NotSupportedException or InvalidOperationException or EntityException;

    private static EntityException NotStorable(Exception fault) => new(
        EntityFailure.NotStorable,
        $"The result {TypeShape.NameOf(typeof(T))} cannot be stored for a repeat. Return plain data or an IResult. {fault.Message}",
        fault);

    private static ByteString? TryWriteJson(T result)
    {
        var json = new ArrayBufferWriter<byte>();
        bool isWritten = RoundTrip.Attempt(() => Json.Value.Encode(result, json)) is null;
        return isWritten && JsonEscapes.Compact(ByteString.CopyFrom(json.WrittenSpan)) is { Length: <= StoredCodec.MaxValueBytes } fit ? fit : null;
    }

    private static T ReadJson(ByteString json) =>
        Json.Value.TryDecode(json.Span, out T? result, out string? refusal) ? result : throw new JsonException(refusal);

    private async Task<ByteString> ChooseAsync(string text, ByteString? json)
    {
        var tagged = ByteString.CopyFromUtf8(Tagged + text);
        if (json is null)
        {
            return tagged;
        }

        return SizeOf(tagged) > StoredCodec.MaxValueBytes || await ComesBackAsAsync(json, text).ConfigureAwait(false) ? json : tagged;
    }

    private async Task<bool> ComesBackAsAsync(ByteString json, string text)
    {
        try
        {
            return await results.WriteAsync(ReadJson(json), typeof(T)).ConfigureAwait(false) == text;
        }
        catch (Exception fault) when (IsAboutValue(fault))
        {
            return false;
        }
    }
}
