using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Captures;

/// <summary>A digest of a captured state.</summary>
/// <param name="Basis">Only digests with the same basis are comparable. 0 for a built-in machine.</param>
/// <param name="Cost">The work that it took, in bytes of plain hashing.</param>
internal readonly record struct ContentDigest(ulong Value, ulong Basis, long Cost);

/// <summary>Digests the captures of one machine class so that equal states get equal digests on every node that runs the same build.</summary>
internal sealed class StateContent
{
    /// <summary>Writing and parsing JSON is about this much slower than hashing bytes.</summary>
    public const int JsonCostPerByte = 16;

    private const int MaxDepth = 256;

    private static readonly ConcurrentDictionary<Type, StateContent> ByType = new();

    private readonly ulong _build;
    private readonly bool _isCanonical;
    private readonly bool _varies;
    private readonly Lazy<HashSet<ulong>> _ignoredNames;

    private StateContent(IReplicatedStateMachine machine)
    {
        Type type = IWrapper.InstanceOf(machine).GetType();
        _build = MachineCode.BuildOf(type);
        _isCanonical = MachineTraits.Of(machine).IsCanonical;
        _varies = MachineCode.CaptureVaries(machine);
        _ignoredNames = new(() =>
        [
            .. MachineCode.NamesOutsideState(type).Concat(["$id", "$ref", "$comparer"])
                .SelectMany(name => new[] { name, JsonNamingPolicy.CamelCase.ConvertName(name), JsonNamingPolicy.CamelCase.ConvertName(name.TrimStart('_')) })
                .Select(name => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(name))),
        ]);
    }

    /// <summary>Changes with the assemblies of the machine and its fields; 0 for a built-in machine.</summary>
    public ulong Build => _build;

    public static StateContent Of(IReplicatedStateMachine machine) =>
        ByType.GetOrAdd(IWrapper.InstanceOf(machine).GetType(), _ => new StateContent(machine));

    /// <param name="rest">See <see cref="DigestStream.Rest"/>.</param>
    /// <returns>Null if equal states may be captured differently.</returns>
    public ContentDigest? DigestOf(IStateCapture capture, CancellationToken cancellation, Action? rest = null)
    {
        if (_isCanonical || capture is FailedCapture)
        {
            using var output = new DigestStream(cancellation) { Rest = rest };
            capture.WriteTo(output);
            return new(output.Digest, _build, output.Length);
        }

        return _varies ? null : capture switch
        {
            JsonCapture json => OfJson(json.State.Bytes()),
            StoreCapture store => OfStore(store, cancellation),
            _ => null,
        };
    }

    private static ulong Mix(ulong one, ulong other) => XxHash3.HashToUInt64(System.Runtime.InteropServices.MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in one)), (long)other);

    private ContentDigest OfJson(ReadOnlySequence<byte> bytes)
    {
        var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = MaxDepth });
        ulong names = 0;
        reader.Read();
        return new(Hash(ref reader, ref names), Mix(_build, (ulong)RoundTrip.TrailerOf(bytes).Form), bytes.Length * JsonCostPerByte);
    }

    /// <summary>A store keeps the bytes that an earlier build wrote on this replica, so stores are comparable only if their values have the same members or lengths.</summary>
    private ContentDigest OfStore(StoreCapture store, CancellationToken cancellation)
    {
        (ulong digest, ulong shape, long bytes) = (0, 0, 0);
        store.ForEach((key, value) =>
        {
            cancellation.ThrowIfCancellationRequested();
            digest = Mix(XxHash3.HashToUInt64(key, (long)digest), HashOfValue(value, ref shape));
            bytes += key.Length + (value.Length * (value is [(byte)'{', ..] ? JsonCostPerByte / 2 : 1L));
        });
        return new(digest, Mix(_build, shape), bytes);
    }

    private ulong HashOfValue(ReadOnlySpan<byte> value, ref ulong shape)
    {
        if (value is [(byte)'{', (byte)'"', ..] or [(byte)'[', (byte)'{' or (byte)'"', ..])
        {
            try
            {
                var reader = new Utf8JsonReader(value, new JsonReaderOptions { MaxDepth = MaxDepth });
                reader.Read();
                return Hash(ref reader, ref shape);
            }
            catch (JsonException)
            {
                // Binary data that begins like JSON.
            }
        }

        shape += (ulong)value.Length;
        return XxHash3.HashToUInt64(value);
    }

    /// <summary>Ignores the order of members, and of items too: a list may have been made from a set.</summary>
    /// <param name="names">Gets the hash of each member's name added.</param>
    private ulong Hash(ref Utf8JsonReader reader, ref ulong names)
    {
        ulong sum = (ulong)reader.TokenType;
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            return Mix(sum, HashOfToken(reader));
        }

        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            ulong name = 0;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                names += name = HashOfToken(reader);
                reader.Read();
            }

            ulong value = Hash(ref reader, ref names);
            sum += _ignoredNames.Value.Contains(name) ? 0 : Mix(name, value);
        }

        return sum;

        static ulong HashOfToken(in Utf8JsonReader at) => XxHash3.HashToUInt64(at.HasValueSequence ? at.ValueSequence.ToArray() : at.ValueSpan);
    }
}
