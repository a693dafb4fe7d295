namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>The test cards, which select what the mock provider does with a charge.</summary>
internal static class Cards
{
    public const string Good = "good";
    public const string WebhookBeforeReply = "webhook-before-reply";
    public const string WebhookTwice = "webhook-twice";
    public const string NoWebhook = "no-webhook";
    public const string Declined = "declined";

    /// <summary>The charge is pending until <see cref="MockProvider.SettleSlowCharges"/>, and has no webhook.</summary>
    public const string Slow = "slow";
}
