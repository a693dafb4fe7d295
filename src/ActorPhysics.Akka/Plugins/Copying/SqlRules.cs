using System.Reflection;
using ActorPhysics.Akka.Protos;
using Akka.Actor;
using Akka.Persistence.Sql.Config;
using Akka.Util;
using Google.Protobuf;
using LinqToDB;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Finds the database and the serializer of a row as Akka.Persistence.Sql does.</summary>
internal static class SqlRules
{
    /// <returns>Null if the plugin's own settings name its database.</returns>
    public static DataOptions? OptionsOf(ActorSystem system, string? pluginId)
    {
        if (pluginId is not null && system.Settings.Setup.Get<MultiDataOptionsSetup>() is { HasValue: true } each && each.Value.TryGetDataOptionsFor(pluginId, out DataOptions? options))
        {
            return options;
        }

        // This setup does not show its options.
        return system.Settings.Setup.Get<DataOptionsSetup>() is { HasValue: true } shared
            ? (DataOptions?)typeof(DataOptionsSetup).GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Single(field => field.FieldType == typeof(DataOptions)).GetValue(shared.Value)
            : null;
    }

    /// <param name="serializer">Null in the rows of old releases, whose manifest is the payload's type.</param>
    /// <exception cref="InvalidDataException">That type is unknown here.</exception>
    public static SerializedObject PayloadOf(ActorSystem system, int? serializer, string? manifest, byte[]? data, string? defaultSerializer)
    {
        if (serializer is null)
        {
            Type type = Type.GetType(manifest ?? "") ?? throw new InvalidDataException($"a row names no serializer, and its type '{manifest}' cannot be loaded");
            (serializer, manifest) = (system.Serialization.FindSerializerForType(type, defaultSerializer).Identifier, type.TypeQualifiedName());
        }

        return new SerializedObject { Serializer = serializer.Value, Manifest = manifest ?? "", Data = UnsafeByteOperations.UnsafeWrap(data ?? []) };
    }
}
