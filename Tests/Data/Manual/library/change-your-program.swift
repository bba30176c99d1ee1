// with: Examples/StateMachines/Upgrade/FirstShop.swift
