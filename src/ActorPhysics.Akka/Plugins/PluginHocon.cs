using Akka.Configuration;
using static ActorPhysics.Nodes.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Turns the typed options of the plugins into HOCON.</summary>
internal static class PluginHocon
{
    public const string DefaultIdentifier = "actorphysics";

    private const string Queries = "akka.persistence.query.journal";
    private static readonly string[] AkkaKeys = ["class", "circuit-breaker.max-failures", "circuit-breaker.call-timeout", "circuit-breaker.reset-timeout", "replay-filter.mode"];

    /// <summary>One line for each option that is set.</summary>
    public static IEnumerable<string> SettingsOf(ActorPhysicsJournalOptions journal) => new[]
    {
        journal.ContactPoints.Count == 0 ? null : $"{journal.PluginId}.contact-points = [{string.Join(", ", journal.ContactPoints.Select(Quote))}]",
        journal.Space is null ? null : $"{journal.PluginId}.space = {Quote(journal.Space)}",
        journal.Shards is null ? null : $"{journal.PluginId}.shards = {journal.Shards}",
        journal.Replicas is null ? null : $"{journal.PluginId}.replicas = {journal.Replicas}",
        journal.SequenceOffsets is not { } isSequence ? null : $"{Queries}.{journal.Identifier}.offsets = {(isSequence ? "sequence" : "vector")}",
    }.OfType<string>();

    /// <summary>The sections of a journal's read journal and read-only journal.</summary>
    public static string ReadersOf(ActorPhysicsJournalOptions journal) => $$"""
        {{Queries}}.{{journal.Identifier}} { write-plugin = {{Quote(journal.PluginId)}}, {{ReadByAkka(ActorPhysicsPersistence.ReadJournalId)}} }
        {{journal.PluginId}}-read-only { write-plugin = {{Quote(journal.PluginId)}}, {{ReadByAkka(ActorPhysicsPersistence.ReadOnlyJournalId)}} }
        """;

    /// <summary>The defaults of a plugin that Akka itself reads. The plugin adds the others, so that they hide no HOCON that the application appends later.</summary>
    public static string ReadByAkka(string pluginId)
    {
        Config defaults = ActorPhysicsPersistence.DefaultConfiguration().GetConfig(pluginId);
        return string.Join('\n', AkkaKeys.Where(defaults.HasPath).Select(key => $"{key} = {Quote(defaults.GetString(key))}"));
    }
}
