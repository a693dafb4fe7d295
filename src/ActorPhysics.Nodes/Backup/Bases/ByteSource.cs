using System.Buffers.Binary;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>Reads from chunks that arrive one by one. What it returns stays valid. Too few bytes throw <see cref="InvalidDataException"/>.</summary>
internal sealed class ByteSource(IAsyncEnumerable<ReadOnlyMemory<byte>> chunks)
{
    private readonly IAsyncEnumerator<ReadOnlyMemory<byte>> _chunks = chunks.GetAsyncEnumerator();
    private ReadOnlyMemory<byte> _unread;

    /// <summary>The next bytes, which stay unread. They are fewer only at the end.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> PeekAsync(int count)
    {
        while (_unread.Length < count && await _chunks.MoveNextAsync().ConfigureAwait(false))
        {
            _unread = _unread.IsEmpty ? _chunks.Current : (byte[])[.. _unread.Span, .. _chunks.Current.Span];
        }

        return _unread[..Math.Min(count, _unread.Length)];
    }

    /// <summary>At least one byte, and no more than have arrived together.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> TakeAsync(long most) =>
        (await PeekAsync(1).ConfigureAwait(false)).IsEmpty
            ? throw new InvalidDataException("A group's section of the base ends too early.")
            : Consume((int)Math.Min(most, _unread.Length));

    public ValueTask<ReadOnlyMemory<byte>> ReadAsync(int count) => count <= _unread.Length ? new(Consume(count)) : JoinAsync(count);

    public async ValueTask<int> ReadInt32Async() => BinaryPrimitives.ReadInt32LittleEndian((await ReadAsync(sizeof(int)).ConfigureAwait(false)).Span);

    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadToEndAsync()
    {
        while (!(await PeekAsync(1).ConfigureAwait(false)).IsEmpty)
        {
            yield return Consume(_unread.Length);
        }
    }

    /// <summary>The bytes of <c>(u32 length  bytes)*  u32 0</c>, as a backup frames a section and a state frames its machine.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadFramedAsync()
    {
        while (await ReadInt32Async().ConfigureAwait(false) is var left and > 0)
        {
            while (left > 0)
            {
                ReadOnlyMemory<byte> some = await TakeAsync(left).ConfigureAwait(false);
                left -= some.Length;
                yield return some;
            }
        }
    }

    private ReadOnlyMemory<byte> Consume(int count)
    {
        ReadOnlyMemory<byte> taken = _unread[..count];
        _unread = _unread[count..];
        return taken;
    }

    private async ValueTask<ReadOnlyMemory<byte>> JoinAsync(int count)
    {
        byte[] joined = GC.AllocateUninitializedArray<byte>(count);
        for (int filled = 0; filled < count;)
        {
            ReadOnlyMemory<byte> some = await TakeAsync(count - filled).ConfigureAwait(false);
            some.CopyTo(joined.AsMemory(filled));
            filled += some.Length;
        }

        return joined;
    }
}
