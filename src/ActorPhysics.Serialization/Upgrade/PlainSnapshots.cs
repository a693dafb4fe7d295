using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Upgrade;

/// <summary>
/// Release 0.1.0 wrote properties without a public setter into its snapshots and did not read them back. This recovers them, but only where the recovered state
/// writes exactly the snapshot's bytes and the ordinarily read one does not.
/// </summary>
internal static class PlainSnapshots
{
    public static bool TryRecover<T>(this JsonContract contract, ReadOnlySequence<byte> bytes, ComparerHints hints, out T? state)
    {
        T? read = default;
        bool isRecovered = bytes.Length <= Array.MaxLength && !Reproduces(() => contract.Read<T>(bytes, hints, out _)) && Reproduces(() =>
        {
            using var context = new DocumentContext(default) { Hints = hints };
            return JsonSerializer.Deserialize<T>(bytes.ToArray(), contract.Recovering);
        });
        state = read;
        return isRecovered;

        bool Reproduces(Func<T?> reader)
        {
            byte[] again = [];
            return RoundTrip.Attempt(() => again = JsonSerializer.SerializeToUtf8Bytes(read = reader(), contract.OptionsOf(JsonForm.Plain))) is null
                && again.AsSpan().SequenceEqual(bytes.ToArray());
        }
    }

    public static void AddSetters(JsonTypeInfo info, TypeShape shape)
    {
        if (info.Kind != JsonTypeInfoKind.Object || info.Type != shape.Type || info.Type.IsAbstract)
        {
            return;
        }

        if (!shape.IsConstructible && ObjectContracts.FactoryOf(shape) is { } create)
        {
            info.CreateObject = create;
        }

        foreach (FieldShape field in shape.Fields.Where(each => each.WrittenOnlyAs is not null))
        {
            info.Properties.First(each => each.Name == field.WrittenOnlyAs).Set = (owner, value) =>
            {
                if (value is null || field.Field.FieldType.IsInstanceOfType(value))
                {
                    field.Field.SetValue(owner, value);
                }
            };
        }
    }
}
