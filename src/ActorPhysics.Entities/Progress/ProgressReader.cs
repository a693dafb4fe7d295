using System.Buffers.Text;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Progress;

/// <summary>Follows the progress of one entity's calls. It asks for a page only when the last one is consumed.</summary>
internal sealed class ProgressReader(EntityCaller caller, ByteString key, ReadGate gate, string? destination, string? name)
{
    /// <summary>How many running calls a reader follows at once. It bounds the size of a token.</summary>
    public const int MaxOpenCalls = 64;

    // A slow reader asks for the rest of a page again, since the entity may have been erased meanwhile.
    private static readonly TimeSpan MaxPageAge = TimeSpan.FromMilliseconds(100);

    /// <exception cref="RefusedException">The caller may not read the entity.</exception>
    public ValueTask RequireAccessAsync(CancellationToken cancellation) => gate.RequireAsync(key, cancellation);

    public IAsyncEnumerable<CallProgress<T>> ReadAsync<T>(string? after, CancellationToken cancellation) =>
        ReadAsync(Parse(after), lines => PieceJson.Read<T>(lines.Span), cancellation)
            .Where(news => news is not { Kind: ProgressKind.Pieces, Pieces: [] });

    /// <summary>The one piece of each batch is its JSON array. A batch without one only renews the token.</summary>
    public IAsyncEnumerable<CallProgress<string>> ReadJsonAsync(string? after, CancellationToken cancellation) =>
        ReadAsync<string>(Parse(after), lines => [PieceJson.ToArray(lines.Span)], cancellation);

    /// <summary>Calls that have ended are opened past the limit.</summary>
    public static bool IsValid(ProgressCursor cursor) => cursor.Open.Count <= 2 * MaxOpenCalls;

    private static ProgressCursor? Parse(string? token)
    {
        if (string.IsNullOrEmpty(token))
        {
            return null;
        }

        ProgressCursor? cursor = Base64Url.IsValid(token)
            ? EntityRequests.Parse(ProgressCursor.Parser.WithDiscardUnknownFields(discardUnknownFields: true), Base64Url.DecodeFromChars(token))
            : null;
        return cursor is not null && IsValid(cursor)
            ? cursor
            : throw new EntityException(EntityFailure.InvalidRequest, "The token is not one of a call's progress.");
    }

    private async IAsyncEnumerable<CallProgress<T>> ReadAsync<T>(
        ProgressCursor? cursor, Func<ByteString, T[]> decode, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var read = new FollowProgress { Key = key, Cursor = cursor, Destination = destination ?? "", Name = name ?? "" };
        await RequireAccessAsync(cancellation).ConfigureAwait(false);
        while (true)
        {
            if (await caller.Progress.TryReadAsync(read, cancellation).ConfigureAwait(false) is not { } page)
            {
                continue;
            }

            long arrivedAt = caller.Clock.GetTimestamp();
            foreach (ProgressPart part in page.Parts.DefaultIfEmpty(new ProgressPart { Kind = (int)ProgressKind.Pieces, Cursor = page.Cursor }))
            {
                await RequireAccessAsync(cancellation).ConfigureAwait(false);
                read.Cursor = part.Cursor;
                yield return new CallProgress<T>
                {
                    Kind = (ProgressKind)part.Kind,
                    Pieces = part.Pieces.IsEmpty ? [] : decode(part.Pieces),
                    Call = part.Call == 0 ? "" : $"{part.Call:x8}",
                    Destination = part.Destination.Length == 0 ? null : part.Destination,
                    Name = part.Name.Length == 0 ? null : part.Name,
                    Attempt = (int)part.Attempt,
                    Token = Base64Url.EncodeToString(EntityRequests.Encode(part.Cursor)),
                };
                if (caller.Clock.GetElapsedTime(arrivedAt) > MaxPageAge)
                {
                    break;
                }
            }
        }
    }
}
